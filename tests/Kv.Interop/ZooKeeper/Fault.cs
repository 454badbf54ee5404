namespace Kv.Interop.ZooKeeper;

/// <summary>A fault of three members while clients use them.</summary>
internal enum Fault
{
    /// <summary>The leader gets SIGKILL, and starts again later.</summary>
    Kill,

    /// <summary>The leader gets SIGSTOP for longer than an election takes, but well within the session timeout.</summary>
    ShortPause,

    /// <summary>The leader gets SIGSTOP for longer than the session timeout.</summary>
    LongPause,

    /// <summary>Each member in turn gets SIGTERM and starts again.</summary>
    RollingRestart,
}
