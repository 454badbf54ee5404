namespace Kv.Load.Figures;

/// <summary>The same figure for KvActors and for etcd.</summary>
internal readonly record struct Pair(double Ours, double Etcd);
