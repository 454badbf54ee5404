using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Watch;

/// <summary>Kinds of events that a watcher leaves out.</summary>
[Flags]
public enum WatchFilters
{
    /// <summary>Leaves out nothing.</summary>
    None = 0,

    /// <summary>Leaves out puts.</summary>
    NoPut = 1,

    /// <summary>Leaves out deletes.</summary>
    NoDelete = 2,
}

/// <summary>A client's specification of one watcher. Immutable.</summary>
/// <remarks>Source: docs/reference/semantics/watch.md §1.</remarks>
public sealed record WatchSpec
{
    private static readonly byte[] FirstKey = [0];

    /// <summary>The keys watched.</summary>
    public required KeyRange Range { get; init; }

    /// <summary>First revision to send: 0 is the next one, R &gt; 0 is every event with a revision of at least R; negative is refused.</summary>
    public long StartRevision { get; init; }

    /// <summary>The requested id; 0 lets the stream choose. Any other value, negative ones too, is used as it is.</summary>
    public long WatchId { get; init; }

    /// <summary>Kinds of events to leave out.</summary>
    public WatchFilters Filters { get; init; }

    /// <summary>Whether events carry the key's previous version.</summary>
    public bool PrevKv { get; init; }

    /// <summary>Whether a large response may be split.</summary>
    public bool Fragment { get; init; }

    /// <summary>Whether progress is reported while there are no events.</summary>
    public bool ProgressNotify { get; init; }

    /// <summary>The client's user; empty without credentials. The watcher ends when that user may not read its keys any more.</summary>
    public string User { get; init; } = "";

    /// <summary>The <see cref="Auth.AuthCaller.Login"/> of the client's token; 0 without one. The watcher ends at its logout.</summary>
    internal ulong Login { get; init; }

    /// <summary>Converts a create request: an empty key stands for the key 00, and unknown filters are ignored.</summary>
    public static WatchSpec From(WatchCreateRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var filters = WatchFilters.None;
        foreach (var filter in request.Filters)
        {
            filters |= filter switch
            {
                WatchCreateRequest.Types.FilterType.Noput => WatchFilters.NoPut,
                WatchCreateRequest.Types.FilterType.Nodelete => WatchFilters.NoDelete,
                _ => WatchFilters.None,
            };
        }

        return new WatchSpec
        {
            Range = new KeyRange(request.Key.IsEmpty ? FirstKey : request.Key.ToByteArray(), request.RangeEnd.ToByteArray()),
            StartRevision = request.StartRevision,
            WatchId = request.WatchId,
            Filters = filters,
            PrevKv = request.PrevKv,
            Fragment = request.Fragment,
            ProgressNotify = request.ProgressNotify,
        };
    }

    /// <summary>Whether the filters let <paramref name="change"/> through; its key and revision are not checked.</summary>
    public bool Wants(KeyVersion change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return (Filters & (change.IsTombstone ? WatchFilters.NoDelete : WatchFilters.NoPut)) == 0;
    }
}
