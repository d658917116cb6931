// Package record has what the packages of replicated state share to read and write their records.
//
// # How data flows
//
// A package finds its records in a [Source] and changes them in a [Store]. The engine implements both.
//
// There are two ways between a record's fields and its bytes:
//
//   - A [Decoder] reads what [AppendNumbers] and [AppendTexts] have written. Use it if fields have
//     limits, or if reading must not allocate. Frames between nodes use it too.
//   - A [Codec] runs one list of fields in both directions, so the two can't disagree.
//
// In both, numbers are varints, and a text or list follows its length. Neither returns an error for
// each field. They remember the first failure, and the caller asks once, at the end.
//
// # What it never does
//
// It never words an error, because such texts belong to each format and can reach outcomes. It never
// panics on damaged bytes, and never believes a length that exceeds the bytes that are left.
package record
