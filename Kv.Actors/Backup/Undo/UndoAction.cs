namespace Kv.Actors.Undo;

/// <summary>The action for a key that differs from its old state. The first three are writes; the others are reasons to skip the key.</summary>
internal enum UndoAction
{
    /// <summary>The key was deleted, and is put again.</summary>
    Recreate,

    /// <summary>The key gets its old value and lease.</summary>
    Revert,

    /// <summary>The key did not exist, and is deleted.</summary>
    Delete,

    /// <summary>The key's old lease no longer exists. Without it, a dead lock or registration would never expire.</summary>
    LeaseGone,

    /// <summary>The key was that of a lock or an election. Its owner may have released it, and it would then block all others.</summary>
    Released,

    /// <summary>The key has a lease that it did not have then, so a running client owns it.</summary>
    Leased,

    /// <summary>The key belongs to Consul's API, the v2 API or Akka, and only a wider prefix selects it.</summary>
    Reserved,

    /// <summary>The key was written after the preview.</summary>
    Changed,

    /// <summary>The old value and its condition do not fit into one request.</summary>
    TooLarge,

    /// <summary>The old lease has other keys, which the user may not write.</summary>
    LeaseDenied,
}
