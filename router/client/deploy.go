package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// TaskProgram is the code of a deployed task.
type TaskProgram struct {
	SHA256  string `json:"sha256"`
	Archive string `json:"archive,omitempty"` // tar, tar.gz or zip; empty for a single executable
}

// DeployOptions are the options of Deploy.
type DeployOptions struct {
	TaskOptions
	// Archive is tar, tar.gz or zip; empty for a single executable.
	Archive string
	// Progress is called as the program is sent, if the group doesn't have it yet. It must not block.
	Progress func(FileProgress)
}

// Deploy stores a program in the task's group, and begins its rollout. definition replaces the
// task's whole definition. It needs "group" and "run", and Deploy sets its "program".
//
// The node checks the definition and the caller's rights before the program is sent. Config.Timeout
// limits the time without progress. Deployment.Await waits for the result.
func (c *Client) Deploy(ctx context.Context, name string, definition TaskDefinition, program io.ReadSeeker, o DeployOptions) (*Deployment, error) {
	ctx = c.KeepCaller(ctx)
	group, _ := definition["group"].(string)
	if group == "" {
		return nil, errors.New(`client: the definition needs a "group"`)
	}
	hash, size, err := HashProgram(program)
	if err != nil {
		return nil, err
	}
	definition = maps.Clone(definition)
	definition["program"] = TaskProgram{SHA256: hash, Archive: o.Archive}
	if d, err := c.DeployStored(ctx, name, definition, o.TaskOptions); !lacksProgram(err) {
		return d, err
	}
	put := PutFileOptions{Size: size, SHA256: hash, Progress: o.Progress}
	if _, err := c.Files(group).Put(ctx, "$tasks/"+name+"/programs/"+hash, program, put); err != nil {
		return nil, fmt.Errorf("uploading the program: %w", err)
	}
	return c.DeployStored(ctx, name, definition, o.TaskOptions)
}

// HashProgram returns the SHA-256 and the size of a whole program, and leaves it at its start.
func HashProgram(program io.ReadSeeker) (hash string, size int64, err error) {
	sum := sha256.New()
	if _, err = program.Seek(0, io.SeekStart); err == nil {
		size, err = io.Copy(sum, program)
	}
	if err == nil {
		_, err = program.Seek(0, io.SeekStart)
	}
	if err != nil {
		return "", 0, fmt.Errorf("client: reading the program: %w", sound(err))
	}
	return hex.EncodeToString(sum.Sum(nil)), size, nil
}

// lacksProgram reports whether a definition was refused only because the group lacks its program.
func lacksProgram(err error) bool { return HasCode(err, "unknown_file") }

// DeployStored begins the rollout of a definition whose program the group has. A rollback passes the
// definition of a TaskVersion.
func (c *Client) DeployStored(ctx context.Context, name string, definition TaskDefinition, o TaskOptions) (*Deployment, error) {
	ctx = c.withCaller(ctx)
	doc, err := Marshal(definition)
	if err != nil {
		return nil, fmt.Errorf("client: the definition: %w", err)
	}
	t, _, err := c.PutTask(ctx, name, doc, o)
	if p, ok := errors.AsType[*Problem](err); ok && p.Code == "changed" && p.Outcome == Unknown {
		// An attempt without an answer may be what has changed the task.
		if t, again := c.Task(ctx, "", name); again == nil {
			if d, again := c.deployment(ctx, t, definition); again == nil && t.Rollout != nil && t.Rollout.To == d.Version {
				return d, nil
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return c.deployment(ctx, t, definition)
}

// deployment finds the id of a definition. t may already describe another version.
func (c *Client) deployment(ctx context.Context, t *Task, definition TaskDefinition) (*Deployment, error) {
	if shown, err := t.Definition(); err == nil && t.Deployed != "" && definition.equal(shown) {
		return &Deployment{client: c, Task: t, Version: t.Deployed}, nil
	}
	list, err := c.TaskVersions(ctx, t.Group, t.Task)
	if err != nil {
		return nil, fmt.Errorf("the task is defined, but its versions can't be read: %w", err)
	}
	i := slices.IndexFunc(list.Versions, func(v TaskVersion) bool { return definition.equal(v.Definition) })
	if i < 0 {
		return nil, fmt.Errorf("the task %s was defined, but has no such version now: somebody else is changing it", t.Task)
	}
	return &Deployment{client: c, Task: t, Version: list.Versions[i].ID}, nil
}
