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

    /// <summary>A change that can trigger watches. Only clients that <paramref name="Acl"/> allows to read are notified.</summary>
    public sealed record NodeChanged(EventType Type, string Path, long Zxid, Acl Acl) : TreeEvent;

    /// <summary>A session has a new connection, on any member.</summary>
    public sealed record SessionMoved(long Session, long Connection) : TreeEvent;

    /// <summary>A session was closed, has expired, or its lease was revoked.</summary>
    public sealed record SessionEnded(long Session) : TreeEvent;
}
