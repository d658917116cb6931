// Package storescan lets tests find out whether the folder of a store still has some bytes.
//
// Searching the raw files is not enough: tables are compressed, keys share their prefixes, and manifests
// are cut into chunks. So [Search] also decodes each file. It includes what the store would never return:
// overwritten and deleted keys, the bounds of deleted ranges, and folders that nothing points to.
//
// # What it never does
//
// It never passes over a file that it can't decode. It changes nothing, and takes no lock, so the node
// may be running. It doesn't undo encodings above the store, such as that of a row's key.
package storescan
