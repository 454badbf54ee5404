using System.Collections.Concurrent;
using Akka.Actor;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Threading;
using Kv.Persistence.Wal;

namespace Kv.Persistence.Plugins;

/// <summary>Shares the disk, the clock and the observers of storage between the host and the plugins of an actor system.</summary>
/// <remarks>Set before the first persistent actor starts; the plugins read it once, when they start.</remarks>
public sealed class StorageExtension : IExtension
{
    /// <summary>The file system; tests replace it.</summary>
    public IDisk Disk { get; set; } = PhysicalDisk.Instance;

    /// <summary>Runs the work of the log and the checkpoints: on threads, or on the one thread of a simulation.</summary>
    public BackgroundExecutor Executor { get; set; } = BackgroundExecutor.Threads;

    /// <summary>The log, if the host has opened it before the journal plugin, which takes it over and closes it.</summary>
    public JournalLog? Log
    {
        get => Volatile.Read(ref _opened);
        set => Volatile.Write(ref _opened, value);
    }

    /// <summary>The log that the journal plugin uses; null until it has started.</summary>
    public JournalLog? Journal
    {
        get => Volatile.Read(ref _used);
        internal set => Volatile.Write(ref _used, value);
    }

    /// <summary>The clock for time stamps and for measuring syncs.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <summary>Receives the log's writes, new segments and failures, for metrics.</summary>
    public IWalObserver? WalObserver { get; set; }

    /// <summary>Receives the duration of checkpoints, for metrics.</summary>
    public ICheckpointObserver? CheckpointObserver { get; set; }

    /// <summary>The newest checkpoint's verification, if the host has begun it before the first persistent actor starts.</summary>
    public CheckpointVerification? Verification { get; set; }

    /// <summary>Limits how far the replay of one actor's events runs ahead of that actor; null for no limit, and if there are no threads.</summary>
    public ReplayThrottle? ReplayThrottle { get; set; }

    /// <summary>
    /// Whether the journal's thread may wait for the disk. A host sets this to false while other actors on that thread have calls
    /// to answer. Safe from any thread, at any time.
    /// </summary>
    public bool MayWaitForDisk
    {
        get => Volatile.Read(ref _mayWait);
        set => Volatile.Write(ref _mayWait, value);
    }

    /// <summary>Completes when the saves have ended that were running when their snapshot store stopped.</summary>
    internal Task UnfinishedSaves => Task.WhenAll(_unfinishedSaves);

    /// <summary>Adds a save to <see cref="UnfinishedSaves"/>.</summary>
    internal void AddUnfinishedSave(Task save) => _unfinishedSaves.Enqueue(save);

    /// <summary>Hands over the log that the host has opened, once.</summary>
    public JournalLog? TakeLog() => Interlocked.Exchange(ref _opened, null);

    private readonly ConcurrentQueue<Task> _unfinishedSaves = new();
    private JournalLog? _opened;
    private JournalLog? _used;
    private bool _mayWait = true;

    /// <summary>Returns the extension of an actor system.</summary>
    public static StorageExtension For(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return (StorageExtension)system.RegisterExtension(Provider.Instance)!;
    }

    private sealed class Provider : ExtensionIdProvider<StorageExtension>
    {
        public static readonly Provider Instance = new();

        public override StorageExtension CreateExtension(ExtendedActorSystem system) => new();
    }
}
