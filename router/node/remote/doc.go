// Package remote sends requests and questions to other nodes.
package remote
