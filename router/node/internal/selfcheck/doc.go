// Package selfcheck finds out whether a node's data folder is the one that its cluster knows, and says
// what to do if it is not. It never makes a node wait for another.
//
// # Marks
//
// Raft relies on a node never forgetting a vote or an entry. So a node takes a step at each start, at its
// stop, and once a second while its logs grow. It writes the step into the log (txlog.Host.Seal), then into
// the folder (datadir.Runs), and then tells the other nodes, which store it.
//
//	accident                       what shows it
//	a log has lost its end         the folder has a later step than the log
//	an old copy or snapshot        another node, a witness, remembers a mark that the folder never reached
//	a clone beside its original    the original answers at an address that the others have for it
//	an empty folder, --bootstrap   nodes of another cluster call for a member at this address
//
// A starting node asks the others as a visitor, before it announces its address or opens its logs
// (start.go). A node that was silent then sends its mark in every handshake, so it never gets a vote or an
// answer from a folder that it knows to be old. Lost or damaged runs are made again from the log's seal.
//
// Marks belong to a node and not to a catalog, so recoveries and failovers don't change them. A backup has none.
// No runs are stored before the cluster has engine.FormatUpkeep.
//
// # Remedies
//
// Errors of lower packages name only the damage. Explain adds the remedy, and sends both to the other nodes
// for their status (remedy.go). A node with peers is replaced, and nothing overrules a witness. If that leaves
// no majority, the operator first recovers the groups on a node that starts.
//
// The only node of a cluster salvages its states once an operator accepts the loss (salvage.go). The runs, or else
// a copy of the catalog's state, must show that it is the only one, and it must have no --join. The code is drawn
// when the damage is found. It ends when the salvage has ended, or the node has run for a minute. The salvage keeps a
// copy of the folder, and is an ordinary recovery of each group. So revisions and epochs jump, and missing parts
// of transactions across groups are found.
//
// # Limits
//
//   - An old folder runs until it meets a witness. Old folders that form a majority before that can lose
//     acknowledged transactions.
//   - A copy from the last two seconds before a crash may pass for current. If an idle witness has crashed too,
//     that becomes about twelve seconds.
//   - Without its runs, a node can't tell that its log has lost its end, unless a witness does. It also
//     forgets the marks of the others, and takes a clone's steps for its own.
//   - A replaced node gets only the groups that others have. The rest must come from backups.
//   - An empty first node serves until it is called. It then stops only if it has no groups and no peers. A new
//     cluster on the addresses of a former one looks the same while a former node runs.
//   - A folder of the wrong cluster ends a node only through --join. A stranger that is alone at a member's
//     address doesn't end it.
//   - Without runs and without a readable state of the catalog, no salvage is offered.
//   - After a crash within a second of the first join, only the log may know of the second node. The salvage then
//     refuses late, when it may have shortened the log. The kept copy is whole.
//   - A salvage empties a group whose state is damaged, unless its log reaches back to the beginning.
package selfcheck
