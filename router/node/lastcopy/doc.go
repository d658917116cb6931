// Package lastcopy decides when and where witnesses replace unreachable replicas, so that a group
// with last_copy=serve stays writable down to one replica (patent paragraphs 35 and 36).
//
// Next is a pure function that returns the one step that is due. The caller takes the step and asks
// again. A lost step is returned again, so a new primary continues the work of the old one.
//
// # Number of witnesses
//
// A group has one witness for each replaced replica, plus one if that makes the number of voters
// odd. An even number tolerates no more failures, and a group of two could not even remove its
// first failed replica.
//
//	3 replicas      A B C       any one may fail
//	C is replaced   A B w       any one may fail
//	B is replaced   A w w       either witness may fail; only A stores updates
//	B returns       A w w (B)   B catches up without a vote
//	B votes         A B w       one witness leaves
//
// # Guarantees
//
// An update is acknowledged when a majority of the voters has it.
//
//   - Without witnesses, it is on a majority of the replicas.
//   - With witnesses, it is on at least one replica and on all that keep up, because package
//     txlog delays witnesses for them. Losing one of two replicas loses nothing that was
//     acknowledged while both kept up.
//   - With one replica, it is only there. Status shows "durability: 1 copy".
//
// Replacing a replica loses nothing: the majority that decides it has every acknowledged update,
// and a witness never votes for a replica that lacks an entry it acknowledged. If replicas return
// with their disks, they can fail in any order. A replaced replica's data is kept on its node.
//
// If the majority is lost at once, updates stop until enough voters return or an operator runs
// lockstep group recover, which may lose updates that only the lost replicas had. The same applies
// if the last replica is lost, because witnesses have no data. Recovery then offers the replica
// that has the most, of those that were replaced.
//
// With last_copy=stop, updates need a majority of the data replicas. A group can't return to that
// setting while a replica is replaced, and keeps no witnesses afterwards.
package lastcopy
