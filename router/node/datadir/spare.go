package datadir

// SpareFile takes disk space that the node frees when the disk is full. It has no data.
const SpareFile = "spare"
