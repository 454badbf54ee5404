using System.Buffers;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Threading;
using Kv.Persistence.Wal;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Kv.Persistence.Plugins;

/// <summary>Published on the event stream when the log has failed. The host must stop the process, as nothing is retried.</summary>
/// <param name="Cause">The failure; its message names file and offset where there are any.</param>
public sealed record StorageFailed(Exception Cause);

/// <content>Public, as <see cref="WalJournal"/> is.</content>
public abstract partial class PromptJournal;

/// <summary>Akka.Persistence's journal over a write-ahead log. Settings: <c>hocon/wal-journal.conf</c>.</summary>
/// <remarks>
/// A thin layer: events are serialized here, <see cref="JournalLog"/> keeps them. A log that cannot be opened, or whose write
/// or sync fails, is published as <see cref="StorageFailed"/>, and every call from then on fails with the cause.
/// Not sealed, as the simulation derives faulty journals from it.
/// </remarks>
public class WalJournal : PromptJournal
{
    private const int MaxRecordBytes = 1 << 20;
    private const int KeptBufferBytes = 4 << 20;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? t_buffer;

    private static readonly Task<IImmutableList<Exception>> AllStored = Task.FromResult<IImmutableList<Exception>>(null!);

    private readonly ExtendedActorSystem _system;
    private readonly AkkaSerialization _serialization;
    private readonly BackgroundExecutor _executor;
    private readonly TimeProvider _clock;
    private readonly JournalLog? _journal;
    private readonly Exception? _failure;

    /// <summary>Opens the log; called by Akka.Persistence.</summary>
    /// <param name="config">The plugin's configuration section.</param>
    public WalJournal(Config config)
    {
        _system = (ExtendedActorSystem)Context.System;
        _serialization = _system.Serialization;
        var storage = StorageExtension.For(_system);
        (_executor, _clock) = (storage.Executor, storage.Clock);
        try
        {
            storage.Journal = _journal = storage.TakeLog() ?? OpenLog(_system, config, null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            _failure = e;
            Context.GetLogger().Error(e, "the log in {0} cannot be opened: {1}", config.GetString("dir"), e.Message);
            _system.EventStream.Publish(new StorageFailed(e));
        }
    }

    /// <summary>Opens the log as the plugin does, for a host that checks it before any actor starts. See <see cref="StorageExtension.Log"/>.</summary>
    /// <param name="system">The actor system, whose <see cref="StorageExtension"/> provides the disk and the observers.</param>
    /// <param name="config">The plugin's configuration section.</param>
    /// <param name="existing">The id of the log that must exist; null creates a new log if there is none.</param>
    /// <exception cref="StorageException">Missing, locked, foreign, damaged or full.</exception>
    public static JournalLog OpenLog(ActorSystem system, Config config, Guid? existing)
    {
        ArgumentNullException.ThrowIfNull(config);
        var storage = StorageExtension.For(system);
        var directory = config.GetString("dir");
        if (string.IsNullOrEmpty(directory))
        {
            throw new ConfigurationException("the WAL journal's dir is not set");
        }

        var journal = JournalLog.Open(
            storage.Disk,
            directory,
            OptionsOf(config) with { Executor = storage.Executor, Clock = storage.Clock, MayWait = () => storage.MayWaitForDisk, Existing = existing },
            new Observer(system, storage.WalObserver));
        var found = journal.Wal.Recovery;
        if (found.CutFile is not null)
        {
            Logging.GetLogger(system, nameof(WalJournal)).Warning(
                "{0}: cut {1} bytes off at offset {2}, the remains of a write that a crash interrupted ({3})",
                found.CutFile, found.CutBytes, found.CutOffset, found.CutReason);
        }

        return journal;
    }

    /// <summary>Reads the log's options from the plugin's configuration and validates them.</summary>
    public static WalOptions OptionsOf(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        var defaults = new WalOptions();
        var options = defaults with
        {
            SegmentBytes = config.GetByteSize("segment-bytes", defaults.SegmentBytes) ?? defaults.SegmentBytes,
            FirstSegmentBytes = config.GetByteSize("first-segment-bytes", defaults.FirstSegmentBytes) ?? defaults.FirstSegmentBytes,
            MaxQueuedBytes = (int)Math.Min(int.MaxValue, config.GetByteSize("max-queued-bytes", defaults.MaxQueuedBytes) ?? defaults.MaxQueuedBytes),
            PrepareAhead = config.GetBoolean("prepare-ahead", defaults.PrepareAhead),
            WriteInline = config.GetBoolean("write-inline", defaults.WriteInline),
            InlineBytes = (int)Math.Min(int.MaxValue, config.GetByteSize("write-inline-bytes", defaults.InlineBytes) ?? defaults.InlineBytes),
            NewLogId = Guid.NewGuid(),
        };
        options.Validate();
        return options;
    }

    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>?> StoreAsync(WriteMessages write)
    {
        ArgumentNullException.ThrowIfNull(write);
        return WriteMessagesAsync(PreparePersistentBatch(write.Messages), CancellationToken.None)!;
    }

    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        if (_journal is null)
        {
            return Task.FromException<IImmutableList<Exception>>(_failure!);
        }

        List<Task>? pending = null;
        Exception?[]? rejected = null;
        var writes = messages as IReadOnlyList<AtomicWrite> ?? [.. messages];   // lazy: each pass would run the event adapters again
        var buffer = t_buffer ??= new ArrayBufferWriter<byte>(64 << 10);
        buffer.ResetWrittenCount();   // an append that threw has left its record here
        var (first, last) = (0L, 0L);
        var timestamp = _clock.GetUtcNow().Ticks;
        string? open = null;
        for (var i = 0; i < writes.Count; i++)
        {
            var write = writes[i];
            if (open is not null && (open != write.PersistenceId || buffer.WrittenCount >= MaxRecordBytes))
            {
                CloseRecord();
            }

            var start = buffer.WrittenCount;
            try
            {
                if (open is null)
                {
                    JournalFrame.WriteRecordStart(buffer, write.PersistenceId);
                    first = write.LowestSequenceNr;
                }

                WriteFrames(buffer, write, timestamp);
                (open, last) = (write.PersistenceId, write.HighestSequenceNr);
            }
#pragma warning disable CA1031 // whatever a serializer throws, this event is rejected and the others are stored
            catch (Exception e)
#pragma warning restore CA1031
            {
                (rejected ??= new Exception?[writes.Count])[i] = e;
                Truncate(ref buffer, start);
            }
        }

        if (open is not null)
        {
            CloseRecord();
        }

        if (buffer.Capacity > KeptBufferBytes)
        {
            t_buffer = null;
        }

        if (pending is null)
        {
            return rejected is null ? AllStored : Task.FromResult<IImmutableList<Exception>>(rejected.ToImmutableArray()!);
        }

        return Finish(pending, rejected);

        void CloseRecord()
        {
            var append = _journal.AppendAsync(open, first, last, buffer.WrittenSpan);
            if (!append.IsCompletedSuccessfully)
            {
                (pending ??= new List<Task>(1)).Add(append.AsTask());
            }

            buffer.ResetWrittenCount();
            open = null;
        }
    }

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _journal is null ? Task.FromException(_failure!) : _journal.DeleteToAsync(persistenceId, toSequenceNr).AsTask();

    /// <inheritdoc/>
    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _journal is null ? Task.FromException<long>(_failure!) : Task.FromResult(_journal.Highest(persistenceId));

    /// <inheritdoc/>
    public override Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        if (_journal is null)
        {
            return Task.FromException(_failure!);
        }

        var throttle = StorageExtension.For(_system).ReplayThrottle is { } set && set.PersistenceId == persistenceId ? set : null;

        // Run outside this actor, so that a long replay does not delay other actors' writes.
        return _executor.Run(
            "replay",
            () =>
            {
                _journal.Replay(persistenceId, fromSequenceNr, toSequenceNr, max, (in JournalFrame frame, ReadOnlySpan<byte> payload) =>
                {
                    throttle?.Wait(frame.SequenceNr, payload.Length);
                    var value = _serialization.Deserialize(LargeArrays.CopyOf(payload), frame.SerializerId, frame.SerializerManifest);
                    recoveryCallback(new Persistent(
                        value, frame.SequenceNr, persistenceId, frame.Manifest, isDeleted: false,
                        sender: ActorRefs.NoSender, frame.WriterGuid, frame.Timestamp));
                });
                return true;
            },
            CancellationToken.None);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _journal?.Dispose();
        base.PostStop();
    }

    private void WriteFrames(ArrayBufferWriter<byte> buffer, AtomicWrite write, long timestamp)
    {
        foreach (var representation in (IImmutableList<IPersistentRepresentation>)write.Payload)
        {
            var serializer = _serialization.FindSerializerFor(representation.Payload);
            var frame = new JournalFrame(
                representation.SequenceNr,
                timestamp,
                serializer.Identifier,
                AkkaSerialization.ManifestFor(serializer, representation.Payload),
                representation.Manifest ?? string.Empty,
                representation.WriterGuid ?? string.Empty);
            if (serializer is IFrameSerializer inPlace)
            {
                frame.Write(buffer, inPlace, representation.Payload);
            }
            else
            {
                frame.Write(
                    buffer, representation.Payload is byte[] bytes
                        ? bytes
                        : AkkaSerialization.WithTransport(_system, () => serializer.ToBinary(representation.Payload)));
            }
        }
    }

    private static void Truncate(ref ArrayBufferWriter<byte> buffer, int length)
    {
        var kept = new ArrayBufferWriter<byte>(Math.Max(buffer.Capacity, 1));
        kept.Write(buffer.WrittenSpan[..length]);
        t_buffer = buffer = kept;
    }

    private static async Task<IImmutableList<Exception>> Finish(List<Task> pending, Exception?[]? rejected)
    {
        foreach (var append in pending)
        {
            await append.ConfigureAwait(false);
        }

        return rejected is null ? null! : rejected.ToImmutableArray()!;
    }

    /// <summary>Logs the log's events, publishes its failure as <see cref="StorageFailed"/>, and passes everything on to the host's observer.</summary>
    private sealed class Observer(ActorSystem system, IWalObserver? host) : IWalObserver
    {
        private readonly ILoggingAdapter _log = Logging.GetLogger(system, nameof(WalJournal));

        public void WaitsForDisk(bool isWaiting) => host?.WaitsForDisk(isWaiting);

        public void Committed(int records, int bytes, TimeSpan write, TimeSpan sync) => host?.Committed(records, bytes, write, sync);

        public void Rolled(long sequence, long sizeBytes)
        {
            _log.Debug("the log continues in segment {0}, {1} bytes", sequence, sizeBytes);
            host?.Rolled(sequence, sizeBytes);
        }

        public void Removed(long sequence)
        {
            _log.Debug("removed log segment {0}", sequence);
            host?.Removed(sequence);
        }

        public void HousekeepingFailed(Exception error)
        {
            _log.Warning("preparing or removing a log segment failed, writes will fail when the current segment is full: {0}", error.Message);
            host?.HousekeepingFailed(error);
        }

        public void RecordingEndFailed(Exception error) =>
            _log.Warning("the end of the log cannot be recorded, so the next start may not notice damage to the latest writes: {0}", error.Message);

        public void Failed(Exception error)
        {
            // A stack trace is useless for a full disk.
            _log.Error(error is DiskFullException ? null : error, "the log accepts no more records: {0}", error.Message);
            system.EventStream.Publish(new StorageFailed(error));
            host?.Failed(error);
        }
    }
}
