// Package subject describes a service of a node, such as mirrors or timers, as one row of a list.
//
// Package node has the list. Its hooks, routes and metrics loop over the rows, and it hands the
// monitor and the workload their parts. So a new subject changes none of them.
//
// # The pause of a restored cluster
//
// A restored cluster does nothing by itself until it is resumed, because the original may still run. The list
// holds back each row's ByItself and Holder.Hold (pause.go). A row with other background work must say why
// that may go on, or the node doesn't start. Requests, questions and reports are never held back.
package subject
