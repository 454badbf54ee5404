using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Kv.Actors.Raft;
using Kv.Persistence.Plugins;

namespace Kv.Simulation.Planted;

/// <summary>Base class of journals that change what is replayed. They read everything first, to know which event is the last.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class ReplayingWrong(Config config) : WalJournal(config)
{
    /// <inheritdoc/>
    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        ArgumentNullException.ThrowIfNull(recoveryCallback);
        var events = new List<IPersistentRepresentation>();
        await base.ReplayMessagesAsync(context, persistenceId, fromSequenceNr, toSequenceNr, max, events.Add);
        var last = events.FindLastIndex(static e => e.Payload is RaftEvent.Appended);
        if (last >= 0)
        {
            events[last] = events[last].WithPayload(Change((RaftEvent.Appended)events[last].Payload));
        }

        foreach (var each in events)
        {
            recoveryCallback(each);
        }
    }

    /// <summary>Changes the last entries that were appended.</summary>
    protected abstract RaftEvent Change(RaftEvent.Appended last);
}

/// <summary>Drops the last entry, although it was acknowledged.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CutsSuffix(Config config) : ReplayingWrong(config)
{
    /// <inheritdoc/>
    protected override RaftEvent Change(RaftEvent.Appended last)
    {
        ArgumentNullException.ThrowIfNull(last);
        var kept = last.Entries.Count - 1;
        return kept == 0
            ? new RaftEvent.HardStateChanged(last.State with { Commit = Math.Min(last.State.Commit, last.Entries.FirstIndex - 1) })
            : new RaftEvent.Appended(last.Entries.Slice(0, kept), last.State with { Commit = Math.Min(last.State.Commit, last.Entries[kept - 1].Index) });
    }
}

/// <summary>Accepts the last entry as complete although half of it is missing.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeepsTornTail(Config config) : ReplayingWrong(config)
{
    /// <inheritdoc/>
    protected override RaftEvent Change(RaftEvent.Appended last)
    {
        ArgumentNullException.ThrowIfNull(last);
        Entry[] entries = [.. last.Entries];
        var torn = entries[^1];
        if (torn.Data.Length < 40 || torn.IsConfChange)
        {
            return last;
        }

        var data = torn.Data.ToArray();
        data.AsSpan(data.Length - 4).Clear();              // the end of a value: it still reads as a request
        entries[^1] = new Entry(torn.Term, torn.Index, torn.Type, data);
        return new RaftEvent.Appended(new LogSlice(entries), last.State);
    }
}

/// <summary>Keeps terms and loses votes.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ForgetsVotes(Config config) : WalJournal(config)
{
    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        base.WriteMessagesAsync(
            [.. messages.Select(static write => new AtomicWrite(((IImmutableList<IPersistentRepresentation>)write.Payload).Select(Without).ToImmutableList()))],
            cancellationToken);

    private static IPersistentRepresentation Without(IPersistentRepresentation representation) => representation.WithPayload(representation.Payload switch
    {
        RaftEvent.HardStateChanged changed => new RaftEvent.HardStateChanged(changed.State with { Vote = RaftConfig.None }),
        RaftEvent.Appended appended => appended with { State = appended.State with { Vote = RaftConfig.None } },
        var other => other,
    });
}

/// <summary>Acknowledges writes before they are durable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AnswersTooSoon(Config config) : WalJournal(config)
{
    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var writing = base.WriteMessagesAsync(messages, cancellationToken);
        return writing.IsFaulted ? writing : Task.FromResult<IImmutableList<Exception>>(null!);
    }
}

/// <summary>Acknowledges a write at once if its entries are committed already, and so on other members' disks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SkipsWaitForCommitted(Config config) : WalJournal(config)
{
    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        AtomicWrite[] writes = [.. messages];
        var writing = base.WriteMessagesAsync(writes, cancellationToken);
        var isCommitted = writes.SelectMany(static write => (IImmutableList<IPersistentRepresentation>)write.Payload).All(static written =>
            written.Payload is RaftEvent.Appended { State.Term: > 1 } appended && appended.State.Commit == appended.Entries.LastIndex);
        return isCommitted && !writing.IsFaulted ? Task.FromResult<IImmutableList<Exception>>(null!) : writing;
    }
}
