package node

import (
	"lockstep/router/node/across"
	"lockstep/router/node/admin"
	"lockstep/router/node/auth"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
	"lockstep/router/node/certs"
	"lockstep/router/node/export"
	"lockstep/router/node/internal/erasure"
	"lockstep/router/node/internal/mover"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/internal/salvage"
	"lockstep/router/node/internal/shipping"
	"lockstep/router/node/join"
	"lockstep/router/node/leadership"
	"lockstep/router/node/membership"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placer"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/recovery"
	"lockstep/router/node/remote"
	"lockstep/router/node/repair"
	"lockstep/router/node/replica"
	"lockstep/router/node/site"
	"lockstep/router/node/supervisor"
	"lockstep/router/node/verify"
	"lockstep/router/node/workload"
)

// parts lists the parts of a node from the bottom up. A part uses only those before it, except
// through hooks.
type parts struct {
	catalog    *catalog.Store
	replicas   *replica.Set
	monitor    *monitor.Monitor
	remote     *remote.Caller
	across     *across.Service
	exporter   *export.Exporter
	leadership *leadership.Leadership
	membership *membership.Membership
	verifier   *verify.Verifier
	placer     *placer.Placer
	supervisor *supervisor.Supervisor
	admin      *admin.Admin
	authority  *auth.Authority
	certs      *certs.Watcher
	joiner     *join.Joiner
	backups    *backup.Manager
	workload   *workload.Runner
	reconciler *reconcile.Reconciler
	recovery   *recovery.Planner
	sites      *site.Keeper
	guard      *outvote.Guard
	salvager   *salvage.Salvager
	repairer   *repair.Repairer
	shipping   *shipping.Service
	erasures   *erasure.Service
	mover      *mover.Service
}

// wire creates the parts above the catalog and connects them. None of them runs yet.
func (n *Node) wire() (err error) {
	n.guard = &outvote.Guard{Self: n.self}
	n.replicas, err = replica.NewSet(replica.Deps{
		Self: n.self, Dir: n.dir, Peers: n.peers, Catalog: n.catalog, Hooks: hooks{n}, Guard: n.guard, Changes: hooks{n},
	})
	if err != nil {
		return err
	}
	n.monitor = monitor.New(monitor.Deps{
		Self: n.self, Dir: n.dir, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas,
		Hooks: hooks{n},
	})
	n.remote = remote.New(remote.Deps{
		Self: n.self, Peers: n.peers, Catalog: n.catalog, Monitor: n.monitor, Hooks: hooks{n},
	})
	n.across = across.New(across.Deps{
		Self: n.self, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Remote: n.remote, Parsing: hooks{n},
	})
	n.exporter = export.New(export.Deps{
		Self: n.self, Dir: n.dir, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Remote: n.remote,
	})
	n.leadership = leadership.New(leadership.Deps{
		Self: n.self, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
	})
	n.membership = membership.New(membership.Deps{
		Self: n.self, Catalog: n.catalog, Monitor: n.monitor, Leadership: n.leadership,
		SpreadLabel: func(g catalog.Group) string { return n.placer.SpreadLabel(g) }, // the placer is made later
	})
	n.verifier = verify.New(verify.Deps{
		Self: n.self, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
	})
	n.placer, err = placer.New(placer.Deps{
		Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote,
		Membership: n.membership,
	})
	if err != nil {
		return err
	}
	n.supervisor = supervisor.New(supervisor.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Remote: n.remote, Leadership: n.leadership, Placer: n.placer,
	})
	n.admin = admin.New(admin.Deps{
		Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Placer: n.placer,
		Supervisor: n.supervisor,
	})
	n.authority, err = auth.New(auth.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Remote: n.remote, Supervisor: n.supervisor, Admin: n.admin, Hooks: hooks{n}, Certificates: &n.certificates,
	})
	if err != nil {
		return err
	}
	n.certs = certs.New(certs.Deps{Self: n.self, Hooks: hooks{n}}, n.certificates)
	n.joiner = join.New(join.Deps{
		Self: n.self, Dir: n.dir, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas,
		Monitor: n.monitor, Admin: n.admin, Placer: n.placer, Audit: n.authority, Strangers: n.check,
	})
	n.backups, err = backup.New(backup.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Remote: n.remote, Exporter: n.exporter, Admin: n.admin, Placer: n.placer, Peers: n.peers, Cluster: n.monitor,
	})
	if err != nil {
		return err
	}
	n.workload = workload.New(workload.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote,
		Verifier: n.verifier, Placer: n.placer, Backup: n.backups, Keys: n.authority,
	})
	n.reconciler, err = reconcile.New(reconcile.Deps{
		Self: n.self, Dir: n.dir, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Leadership: n.leadership, Membership: n.membership, Verifier: n.verifier, Admin: n.admin, Joiner: n.joiner,
		Backup: n.backups, Placer: n.placer, Hooks: hooks{n}, Peers: n.monitor, Guard: n.guard,
	})
	if err != nil {
		return err
	}
	n.recovery = recovery.New(recovery.Deps{
		Self: n.self, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Reconciler: n.reconciler, Hooks: hooks{n}, Backups: n.backups,
	})
	n.sites, err = site.New(site.Deps{
		Self: n.self, Dir: n.dir, Peers: n.peers, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor,
		Placer: n.placer, Admin: n.admin, Recovery: n.recovery,
	})
	if err != nil {
		return err
	}
	n.repairer = &repair.Repairer{
		Driver: n.across.Driver, Groups: n.across.Groups, Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Remote: n.remote,
		Updates: n.catalog,
	}
	n.salvager = &salvage.Salvager{
		Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote, Backup: n.backups,
		Reconciler: n.reconciler, Guard: n.guard, Repairer: n.repairer, Ledger: n.reconciler,
	}
	n.mover = mover.New(mover.Deps{
		Self: n.self, Catalog: n.catalog, Replicas: n.replicas, Monitor: n.monitor, Remote: n.remote, Placer: n.placer,
		Fenced: n.sites.Fenced,
	})
	n.placer.Moves, n.admin.Moves = n.mover, n.mover
	n.guard.Replicas, n.guard.Monitor, n.guard.Remote, n.guard.Reconciler = n.replicas, n.monitor, n.remote, n.reconciler
	return nil
}
