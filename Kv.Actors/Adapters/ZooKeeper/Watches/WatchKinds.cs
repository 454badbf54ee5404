namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>The watches that a connection can have on one path. They are independent of each other, as in ZooKeeper 3.9.</summary>
[Flags]
internal enum WatchKinds
{
    None = 0,

    /// <summary>Set by exists and getData. Fires once.</summary>
    Data = 1,

    /// <summary>Set by getChildren. Fires once.</summary>
    Children = 2,
    Persistent = 4,
    Recursive = 8,
    All = Data | Children | Persistent | Recursive,
}
