using Kv.Actors.Model;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The type of a notification, as on the wire.</summary>
internal enum EventType
{
    Created = 1,
    Deleted = 2,
    DataChanged = 3,
    ChildrenChanged = 4,
}

/// <summary>The events that <see cref="TreeModule"/> emits, in the order in which they happen.</summary>
internal abstract record TreeEvent
{
    private TreeEvent()
    {
    }

    /// <summary>A change that can trigger watches. Only clients that the node's ACL allows to read are notified.</summary>
    /// <param name="Acl">The node's ACL, unless the event has a <see cref="Record"/>.</param>
    public sealed record NodeChanged(EventType Type, string Path, long Zxid, Acl Acl) : TreeEvent
    {
        /// <summary>A record with the node's ACL. One entry can change many nodes, whose ACLs may not fit into memory together.</summary>
        private KeyVersion? Record { get; init; }

        /// <summary>Returns an event that reads its ACL from a record when it is needed.</summary>
        public NodeChanged WithAclIn(KeyVersion record) => Acl.Encoded.IsEmpty ? this : this with { Acl = default, Record = record };

        /// <exception cref="InvalidDataException">The record is damaged.</exception>
        /// <exception cref="IOException">The record cannot be read from its file.</exception>
        public Acl ReadAcl() => Record is null ? Acl : TreeNode.Read(Record).Acl;
    }

    /// <summary>A session has a new connection, on any member.</summary>
    public sealed record SessionMoved(long Session, long Connection) : TreeEvent;

    /// <summary>A session was closed, has expired, or its lease was revoked.</summary>
    public sealed record SessionEnded(long Session) : TreeEvent;
}
