package api

import "time"

// FileInfo describes a file.
type FileInfo struct {
	Path     string     `json:"path"`
	Size     int64      `json:"size"`
	SHA256   string     `json:"sha256"`
	Type     string     `json:"type"`
	Revision uint64     `json:"revision"`
	Modified time.Time  `json:"modified"`
	Expires  *time.Time `json:"expires,omitempty"`
}

// FileList is a page of files.
type FileList struct {
	Revision uint64     `json:"revision"`
	Files    []FileInfo `json:"files"`
	// Next is the last path, if more files follow.
	Next string `json:"next,omitempty"`
	// Usage is that of the prefix's folder, or else of the group, if the caller may read all of it.
	Usage *FileUsage `json:"usage,omitempty"`
}

// FileUsage is what a group or one of its folders stores.
type FileUsage struct {
	Folder      string `json:"folder,omitempty"`
	Files       int64  `json:"files"`
	Bytes       int64  `json:"bytes"`
	Uploads     int64  `json:"uploads"`
	UploadBytes int64  `json:"upload_bytes"`
	Quota       int64  `json:"quota,omitempty"`
}

// UploadInfo describes an unfinished upload.
type UploadInfo struct {
	Path     string    `json:"path"`
	ID       string    `json:"id"`    // its Idempotency-Key
	Owner    string    `json:"owner"` // empty if it began without a caller
	Received int64     `json:"received"`
	Size     *int64    `json:"size,omitempty"`
	Expires  time.Time `json:"expires"`
}

// UploadList is a page of unfinished uploads.
type UploadList struct {
	Revision uint64       `json:"revision"`
	Uploads  []UploadInfo `json:"uploads"`
	Next     string       `json:"next,omitempty"`
}

// UploadCancellation is the answer to the DELETE of an upload.
type UploadCancellation struct {
	Status   string `json:"status"` // cancelled, or absent
	Path     string `json:"path"`
	Received int64  `json:"received"`
	Revision uint64 `json:"revision"`
}
