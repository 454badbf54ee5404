namespace Kv.Actors.Remoting;

/// <summary>An etcd answers at a member's peer URL.</summary>
internal sealed class EtcdPeerException(string url)
    : IOException($"{url}: an etcd answers here, which cannot be a member of this cluster. A new cluster gets an etcd's data with --take-over-from");
