package cluster_test

import (
	"pgregory.net/rapid"

	"dems"
	"dems/cluster"
	"dems/test/draw"
)

// Generators of valid values, shared by the property tests. They draw from a few cities and many
// dates, so that equal and neighbouring values come up often.

var cities = draw.Cities

func drawRegistration(t *rapid.T) cluster.Registration {
	return cluster.Registration{
		ID:          string(drawNode(t)),
		Address:     rapid.StringMatching(`[a-z0-9.:/]{0,255}`).Draw(t, "address"),
		Version:     rapid.StringN(0, 40, cluster.MaxNameBytes).Draw(t, "version"),
		Time:        draw.Time(t),
		Incarnation: rapid.Uint64().Draw(t, "incarnation"),
		Session:     rapid.Uint64Min(1).Draw(t, "session"),
		Cities:      draw.Maybe(t, "cities", func(*rapid.T) string { return cities.String() }),
	}
}

func drawNode(t *rapid.T) cluster.NodeID {
	return cluster.NodeID(rapid.StringMatching(`[a-z][a-z0-9-]{0,31}`).Draw(t, "id"))
}

func drawText(t *rapid.T) string {
	return rapid.StringN(0, 80, cluster.MaxEvidenceBytes).Draw(t, "text")
}

func drawVerdict(t *rapid.T) cluster.Verdict {
	return cluster.Verdict{
		Node: drawNode(t), Incarnation: rapid.Uint64Min(1).Draw(t, "incarnation"),
		By: drawNode(t), ByIncarnation: rapid.Uint64Min(1).Draw(t, "incarnation of the judge"),
		Right: rapid.Bool().Draw(t, "right"), Index: rapid.Uint64().Draw(t, "index"),
		Expected: drawText(t), Answered: drawText(t), Time: draw.Time(t),
	}
}

// drawIncident draws an incident without sequence and count, as entries have it.
func drawIncident(t *rapid.T) cluster.Incident {
	return cluster.Incident{
		Time: draw.Time(t), Kind: rapid.SampledFrom(cluster.IncidentKinds()).Draw(t, "kind of incident"), Node: draw.Maybe(t, "node", drawNode),
		Incarnation: rapid.Uint64().Draw(t, "incarnation"), By: rapid.StringN(0, 40, cluster.MaxNameBytes).Draw(t, "by"),
		Index: rapid.Uint64().Draw(t, "index"), Expected: drawText(t), Answered: drawText(t), Detail: drawText(t),
	}
}

func drawIncidents(t *rapid.T) []cluster.Incident {
	incidents := append([]cluster.Incident{}, draw.List(t, "incidents", drawIncident)...)
	for i := range incidents {
		incidents[i].Sequence = rapid.Uint64().Draw(t, "sequence")
		incidents[i].Count = rapid.Uint64Min(1).Draw(t, "count")
	}
	return incidents
}

func drawReplacement(t *rapid.T) cluster.Replacement {
	return cluster.Replacement{
		Node: drawNode(t), Incarnation: rapid.Uint64Min(1).Draw(t, "incarnation"), By: rapid.StringN(0, 40, cluster.MaxNameBytes).Draw(t, "by"),
		Cause: drawText(t), Automatic: rapid.Bool().Draw(t, "automatic"), Time: draw.Time(t),
	}
}

func drawRevocation(t *rapid.T) cluster.Revocation {
	return cluster.Revocation{
		Subject: rapid.StringN(1, 40, cluster.MaxNameBytes).Draw(t, "subject"), Before: draw.Time(t),
		By: rapid.StringN(0, 40, cluster.MaxNameBytes).Draw(t, "by"),
	}
}

func drawRegistry(t *rapid.T) cluster.Registry {
	return cluster.Registry{
		Cities:    cities,
		Nodes:     append([]cluster.Registration{}, draw.List(t, "nodes", drawRegistration)...),
		FrontEnds: append([]cluster.Registration{}, draw.List(t, "front ends", drawRegistration)...),
	}
}

func drawEntry(t *rapid.T) cluster.Entry {
	kind := rapid.SampledFrom([]cluster.EntryKind{
		cluster.BatchEntry, cluster.RegisterNodeEntry, cluster.RegisterFrontEndEntry, cluster.VerdictEntry, cluster.IncidentEntry, cluster.ReplacementEntry,
		cluster.RestoreEntry, cluster.RevocationEntry, cluster.ChangeEntry,
	}).Draw(t, "kind")
	switch kind {
	case cluster.RegisterNodeEntry, cluster.RegisterFrontEndEntry:
		return cluster.Entry{Kind: kind, Registration: drawRegistration(t)}
	case cluster.VerdictEntry:
		return cluster.Entry{Kind: kind, Verdict: drawVerdict(t)}
	case cluster.IncidentEntry:
		return cluster.Entry{Kind: kind, Incident: drawIncident(t)}
	case cluster.ReplacementEntry:
		return cluster.Entry{Kind: kind, Replacement: drawReplacement(t)}
	case cluster.RevocationEntry:
		return cluster.Entry{Kind: kind, Revocation: drawRevocation(t)}
	case cluster.ChangeEntry:
		return cluster.Entry{Kind: kind, Change: drawChange(t)}
	case cluster.RestoreEntry:
		return cluster.Entry{Kind: kind, Backup: drawBackupID(t)}
	}
	return cluster.Entry{Kind: kind, Salt: rapid.Uint64Range(0, 2).Draw(t, "salt"), Batch: cluster.Batch{
		Session:  rapid.Uint64Min(1).Draw(t, "session"),
		Number:   rapid.Uint64Min(1).Draw(t, "batch number"),
		Commands: append([]dems.Command{draw.Command(t)}, draw.List(t, "commands", draw.Command)...),
	}}
}

func drawBackupID(t *rapid.T) cluster.BackupID {
	id := cluster.BackupID{Index: rapid.Uint64Min(1).Draw(t, "index of the backup")}
	copy(id.Digest[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "digest of the backup"))
	return id
}

func drawName(t *rapid.T) string { return rapid.StringN(0, -1, dems.MaxCityNameBytes).Draw(t, "name") }

func drawClusterID(t *rapid.T) cluster.ID {
	return cluster.ID(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "cluster ID"))
}

func drawSite(t *rapid.T) cluster.Site {
	phases := []cluster.Phase{cluster.Joining, cluster.Joined, cluster.Leaving, cluster.Removed}
	return cluster.Site{
		Node: drawNode(t), Phase: rapid.SampledFrom(phases).Draw(t, "phase"), Address: drawName(t), First: drawName(t),
	}
}

func drawTopology(t *rapid.T) cluster.Topology {
	return cluster.Topology{
		Level: cluster.Level(rapid.Byte().Draw(t, "level")), Cluster: drawClusterID(t),
		Index: rapid.Uint64().Draw(t, "index"), Sites: draw.List(t, "sites", drawSite),
		Cities: drawName(t), FirstCities: drawName(t),
	}
}

func drawChange(t *rapid.T) cluster.Change {
	kinds := []cluster.ChangeKind{
		cluster.Raise, cluster.PutNode, cluster.RemoveNode, cluster.PutCity, cluster.PutZone, cluster.PutSettings, cluster.PutOffsets,
	}
	change := cluster.Change{Kind: rapid.SampledFrom(kinds).Draw(t, "change"), By: drawName(t), Time: draw.Time(t)}

	switch change.Kind {
	case cluster.Raise:
		topology := drawTopology(t)
		change.Level, change.Cluster, change.Sites = topology.Level, topology.Cluster, topology.Sites
	case cluster.PutNode:
		change.Node, change.Address = drawNode(t), drawName(t)
	case cluster.RemoveNode:
		change.Node = drawNode(t)
	case cluster.PutCity:
		letters := rapid.SliceOfN(rapid.Byte(), 3, 3).Draw(t, "city")
		change.City = dems.NamedCity{City: dems.City(letters), Name: drawName(t)}
	case cluster.PutZone:
		change.City, change.Zone = dems.NamedCity{City: draw.City(t), Name: drawName(t)}, drawName(t)
	case cluster.PutSettings:
		change.Settings.MonthlyLimit = rapid.Ptr(rapid.IntRange(0, dems.MaxMonthlyLimit), true).Draw(t, "limit")
		change.Settings.CloseWhenOver = rapid.Ptr(rapid.Bool(), true).Draw(t, "closes")
		change.Settings.CloseAtEnd = rapid.Ptr(rapid.Bool(), true).Draw(t, "closes at end")
		change.Settings.OfflineDoors = rapid.Ptr(rapid.Bool(), true).Draw(t, "offline doors")
		hasSwitch := change.Settings.CloseWhenOver != nil || change.Settings.CloseAtEnd != nil || change.Settings.OfflineDoors != nil
		change.KeepsLimit = hasSwitch && rapid.Bool().Draw(t, "keeps")
	case cluster.PutOffsets:
		offset := rapid.Int64Range(cluster.MinOffset, cluster.MaxOffset)
		later := cluster.ZonePeriod{From: rapid.Int64Range(1, 1<<27).Draw(t, "from"), Offset: offset.Draw(t, "later")}
		periods := []cluster.ZonePeriod{{Offset: offset.Draw(t, "first")}, later}
		change.Offsets = []cluster.ZoneOffsets{{Zone: "Europe/London", Periods: periods}, {Zone: "Unknown"}}
	}
	return change
}
