namespace Kv.Actors.Replication;

/// <summary>The kinds of client calls that <see cref="LearnerRule"/> tells apart.</summary>
internal enum CallKind
{
    /// <summary>A call of etcd's v3 API that uses only the member's own state: a status, a snapshot or a serializable range.</summary>
    EtcdLocalRead,

    /// <summary>Any other call of etcd's v3 API.</summary>
    Etcd,

    /// <summary>A call of etcd's v2 API for keys or members.</summary>
    EtcdV2,

    /// <summary>A call of Consul's HTTP API.</summary>
    Consul,

    /// <summary>The start or resumption of a ZooKeeper session.</summary>
    ZooKeeper,

    /// <summary>An undo or its preview.</summary>
    Undo,
}
