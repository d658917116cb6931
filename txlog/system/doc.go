// Package system hides how Unix and Windows differ in files, text, locks, ports and error numbers.
//
// On Unix most functions are the plain system call. On Windows:
//
//   - A folder can only be synced through a handle that may write.
//   - A file can't be renamed, replaced or removed while it is open. Callers close their own files
//     first. Readers and virus scanners hold a file briefly, so the functions here wait for them.
//   - Permission bits mean nothing. A private file or folder gets an access list instead.
//   - Some names mean a device, or a hidden stream of another file.
//   - Errors have other numbers than the constants of package syscall.
//
// Text may have been saved on any system. So [ReadText] and [NewTextReader] read all scripts and
// documents of users. They understand byte order marks and all line ends, and behave alike everywhere.
package system
