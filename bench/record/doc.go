// Package record collects what a report shows besides the figures of a run.
//
// A Run has the settings and the Course, which samples the work done and notes events such as faults.
// Run.Report adds the checks and a description of the machine. The caller then adds its figures to
// that report.Result.
//
// A record never contains addresses or the host's name, because reports are given to others.
package record
