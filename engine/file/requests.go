package file

import (
	"lockstep/engine/program"
	"lockstep/engine/value"
)

const (
	opWrite     = "file.write"
	opRemove    = "file.remove"
	opCancel    = "file.cancel"
	opPrune     = "file.prune"
	opHousekeep = "file.housekeep"
)

// Operations declares the operations of files. Their target is a path.
func Operations() program.Operations {
	return program.Operations{
		opWrite:     {Targets: 1, Uses: usesFile, Uncached: true, Params: []program.Param{program.BytesParam("data"), program.StringParam("key"), program.BytesParam("step")}},
		opRemove:    {Targets: 1, Uses: usesFile, Uncached: true, Params: []program.Param{program.BytesParam("only")}},
		opCancel:    {Targets: 1, Uses: usesFile, Since: 7, Uncached: true, Params: []program.Param{program.StringParam("key"), program.BoolParam("own"), program.StringParam("owner")}},
		opPrune:     {Targets: 1, Since: 7, Uncached: true, Params: []program.Param{program.StringParam("prefix"), program.UintParam("revision")}},
		opHousekeep: {Uncached: true},
	}
}

func usesFile(targets []string) []program.Use {
	return []program.Use{{Step: program.OperationStep, File: targets[0], Right: program.FileWrite, Writes: true}}
}

// The codes of operations that abort. They had no effect.
const (
	CodeUnknown  = "unknown_file"
	CodeChanged  = "changed"
	CodeTooLarge = "too_large"
	CodeQuota    = "quota_exceeded"
	CodeChecksum = "checksum_mismatch"
	// CodeUpload means that the data doesn't continue the upload.
	CodeUpload = "upload_conflict"
)

// Topic has a message in the change feed for each change of a file.
const Topic = "$files"

// Condition restricts a change by the file that is at its path. The zero value allows all.
type Condition struct {
	Exists, Absent bool
	SHA256         Hash
}

// Terms say how an upload ends. Any of its operations can give them, and zero values change nothing.
type Terms struct {
	Only         Condition
	Sized        bool // Total is known
	Total        int64
	SHA256       Hash
	RetainMillis int64
}

// AtMost returns the RetainMillis that keep an upload's retention if it ends within a limit, and else set that limit.
// A Step has no room for another field, so the number is negative. It needs Env.GuardsTenants.
func AtMost(limitMillis int64) int64 { return -limitMillis }

// Quotas limit the bytes of the group and of the file's folder; 0 means no limit. They are settings
// in the catalog, so each operation carries them.
type Quotas struct{ Group, Folder int64 }

// Step says what a Write does. Its zero value adds data.
type Step struct {
	// Begin starts the upload again, at offset 0. Finish gives it its path after adding the data.
	Begin, Finish bool
	// Ask only returns the upload's Progress, and Cancel deletes it.
	Ask, Cancel bool
	// Content must be the number from the last Progress, unless the step begins or asks. So a
	// delayed operation can't add to an upload that has begun again.
	Content uint64
	// Offset is where the data belongs. Data that the upload has already is skipped.
	Offset int64
	Terms
	Quotas Quotas
}

// Seal returns the step that replaces the hash in an upload's terms by that of the data that it has.
// A Step has no room for another flag, so this one has two. Older formats take it for a question.
func Seal() Step { return Step{Ask: true, Cancel: true} }

// Write is one operation of an upload. Repeating it changes nothing, unless it begins or finishes.
type Write struct {
	Path string
	Key  string // names the upload among those of its caller
	Type string
	Step Step
	Data []byte `json:"-"`
}

// Operation returns the form for the log. Its result is a Progress, or a Stored if it finishes.
func (w *Write) Operation() program.Typed {
	return program.NewOperation(opWrite, []string{w.Path},
		value.OfBytes(string(w.Data)), value.OfString(w.Key), value.OfBytes(string(encode(&w.Step, w.Type))))
}

// Remove removes a file.
func Remove(path string, only Condition) program.Typed {
	return program.NewOperation(opRemove, []string{path}, value.OfBytes(string(encode(&only, ""))))
}

// Housekeep deletes some of what has expired.
func Housekeep() program.Typed { return program.NewOperation(opHousekeep, nil).Own() }

// Progress is the state of an upload. Content is 0 if there is none.
type Progress struct {
	Content  uint64 `json:"content"`
	Received int64  `json:"received"`
	SHA256   string `json:"sha256"` // of what it has received
	Writes   int64  `json:"writes"` // see Summary
}

var progressShape = value.NewShape("progress", []string{"content", "received", "sha256", "writes"})

func (p Progress) value() value.Value {
	return value.OfObject(progressShape, []value.Value{value.OfUint(p.Content), value.OfInt(p.Received), value.OfString(p.SHA256), value.OfInt(p.Writes)})
}

// Stored is the result of a finished upload.
type Stored struct {
	Created  bool   `json:"created"` // there was no file at the path
	Expires  string `json:"expires"` // RFC 3339 like Modified, or empty
	Modified string `json:"modified"`
	SHA256   string `json:"sha256"`
	Size     int64  `json:"size"`
	Type     string `json:"type"`
}

var storedShape = value.NewShape("file", []string{"created", "expires", "modified", "sha256", "size", "type"})

func storedValue(f *File, created bool) value.Value {
	var expires value.Value
	if f.ExpiresMillis != 0 {
		expires, _ = value.TimestampOfMillis(f.ExpiresMillis)
	}
	modified, _ := value.TimestampOfMillis(f.ModifiedMillis)
	return value.OfObject(storedShape, []value.Value{
		value.OfBool(created), expires, modified, value.OfString(f.SHA256.String()), value.OfInt(f.Size), value.OfString(f.Type),
	})
}

var eventShape = value.NewShape("event", []string{"op", "path", "sha256", "size"})

// eventValue returns the message about a file that is put, removed or has expired.
func eventValue(op string, f *File) value.Value {
	return value.OfObject(eventShape, []value.Value{value.OfString(op), value.OfString(f.Path), value.OfString(f.SHA256.String()), value.OfInt(f.Size)})
}
