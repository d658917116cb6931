package schematest

// pageRows is how many rows of a table are read at a time.
const pageRows = 1000

// maxTimerRuns limits the runs, calls and removals of one test, so that a test always ends soon.
const maxTimerRuns = 10_000
