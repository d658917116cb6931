package export

import (
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/router/api"
)

// fileAccess says which messages about files a reader may see.
type fileAccess struct {
	files    bool
	versions bool // also those about the files below access.Versions
	admin    bool // a role gives it those, and not just the lack of authentication or an old format
}

// refreshFiles updates the reader's access to files. It returns an *api.Problem if its roles no longer permit what the feed shows.
func (f *feedFilter) refreshFiles(who access.Who, nowMillis int64) error {
	before := f.fileAccess
	f.fileAccess = fileAccess{files: true, versions: true}
	if f.rules != nil {
		caller, _ := f.rules.Find(who)
		f.files, f.versions = f.rules.ReadsFiles(who, nowMillis, ""), f.rules.ReadsFiles(who, nowMillis, access.Versions)
		f.admin = slices.Contains(caller.Roles, access.Admin)
	}
	shown := slices.Contains(f.topics, file.Topic) || f.all && f.messages && before.files
	switch {
	case shown && !f.files:
		return &api.Problem{Code: access.Code, Detail: who.Name + " may not read " + file.Topic + ", which this feed would show: " +
			"it needs a role that reads all files, with no lookup in files.when"}
	case shown && before.admin && !f.versions: // other readers only get an announcement, or enabling authentication would end all feeds
		return &api.Problem{Code: access.Code, Detail: who.Name + " may no longer read the files below " + access.Versions + ", which this feed has shown: " +
			"continue from this revision as an admin, or without their messages"}
	}
	return nil
}

// lacks returns what the reader's rights remove from the messages that the feed shows, or "".
func (f *feedFilter) lacks() string {
	switch {
	case !f.wantsTopic(file.Topic):
		return ""
	case !f.files:
		return file.Topic
	case !f.versions:
		return access.Versions
	}
	return ""
}
