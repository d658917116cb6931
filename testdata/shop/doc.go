// Package shop is an example application: the wholesaler of TPC-C (TPC Benchmark C, Standard
// Specification, Revision 5.11), with its tables, five transactions, consistency conditions, data
// and transaction mix.
//
// Its measurements are not comparable with published results: it has no terminals or think times,
// and allows small sizes.
package shop
