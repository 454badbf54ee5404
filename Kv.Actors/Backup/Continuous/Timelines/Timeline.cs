using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Reads and writes the objects of one timeline. Immutable and thread-safe.</summary>
/// <remarks>
/// All methods throw an <see cref="IOException"/> if the store fails. Reads throw an <see cref="UnusableObjectException"/> for a missing or damaged object.
/// </remarks>
/// <param name="Executor">Runs checksums, encryption and parsing.</param>
internal sealed record Timeline(IObjectStore Store, TimelineName Name, BackupKeys Keys, BackgroundExecutor Executor)
{
    /// <summary>Why an archived object cannot be used, and what helps.</summary>
    public const string Archived = "it is archived. Restore it to a storage class that can be read, and exclude the backup from the lifecycle rule";

    /// <summary>Limits of the objects that are downloaded ahead of their reader.</summary>
    private const int MaxReads = 16;

    private const int MaxAttempts = 4;

    /// <summary>The URL or path of the timeline's folder.</summary>
    public string Location => $"{Store.Location}/{Name}";

    /// <summary>Lists the timelines in a store.</summary>
    public static async Task<List<TimelineName>> ListAsync(IObjectStore store, CancellationToken cancel) =>
        [.. (await store.ListFoldersAsync(cancel).ConfigureAwait(false)).Select(TimelineName.TryParse).OfType<TimelineName>()];

    /// <summary>Lists the objects in a folder, with their names within the timeline.</summary>
    /// <param name="after">Only names above this one; empty for all.</param>
    public async Task<List<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel)
    {
        var prefix = FullName("");
        var entries = await Store.ListAsync(prefix + folder, after.Length == 0 ? "" : prefix + after, cancel).ConfigureAwait(false);
        return [.. entries.Select(entry => entry with { Name = entry.Name[prefix.Length..] })];
    }

    /// <summary>Lists the bases, oldest first.</summary>
    public async Task<List<BaseObject>> ListBasesAsync(CancellationToken cancel) =>
    [
        .. (await ListAsync(BackupNames.Bases, "", cancel).ConfigureAwait(false)).Select(static entry => BaseObject.TryParse(entry.Name))
            .OfType<BaseObject>(),
    ];

    /// <summary>Lists log objects in the order of their last entries.</summary>
    /// <param name="after">Only names above this one; empty for all.</param>
    public async Task<List<LogObject>> ListLogAsync(string after, CancellationToken cancel) =>
    [
        .. (await ListAsync(BackupNames.Log, after, cancel).ConfigureAwait(false)).Select(static entry => LogObject.TryParse(entry.Name, entry.Bytes))
            .OfType<LogObject>(),
    ];

    /// <summary>Lists checks, oldest first.</summary>
    /// <param name="after">Only names above this one; empty for all.</param>
    public async Task<List<CheckObject>> ListChecksAsync(string after, CancellationToken cancel)
    {
        var entries = await ListAsync(BackupNames.Checks, after, cancel).ConfigureAwait(false);
        return [.. entries.Select(static entry => CheckObject.TryParse(entry.Name)).OfType<CheckObject>()];
    }

    /// <summary>Returns the sizes of the payloads of listed objects, by name. It leaves out archived objects.</summary>
    public static Dictionary<string, long> ReadableSizes(IEnumerable<ObjectEntry> entries) =>
        entries.Where(static entry => !entry.IsArchived).ToDictionary(static entry => entry.Name, static entry => entry.Bytes - ObjectEnvelope.Overhead);

    /// <summary>Says why the listing of a segment's part shows that it cannot be used; null if it does not.</summary>
    /// <param name="listed">Null if it is not listed.</param>
    public static string? WhyUnusable(SegmentPart part, ObjectEntry? listed)
    {
        var expected = part.Bytes + ObjectEnvelope.Overhead;
        return listed switch
        {
            null => "it is missing",
            { Bytes: var bytes } when bytes != expected => FormattableString.Invariant($"it has {bytes} bytes instead of {expected}"),
            { IsArchived: true } => Archived,
            _ => null,
        };
    }

    /// <summary>Reads and parses a base.</summary>
    public Task<BaseContent> ReadAsync(BaseObject stored, CancellationToken cancel) =>
        ReadAsync(stored.Name, static payload => new BaseContent(payload), cancel);

    /// <summary>Reads and decompresses a log object.</summary>
    public Task<LogContent> ReadAsync(LogObject stored, CancellationToken cancel) =>
        ReadAsync(stored.Name, payload => new LogContent(payload.Span, stored.First), cancel);

    /// <summary>Reads and parses a check; null if it is unusable, which says nothing about the backup.</summary>
    public async Task<BackupCheck?> TryReadAsync(CheckObject stored, CancellationToken cancel)
    {
        try
        {
            return await ReadAsync(stored.Name, static payload => BackupCheck.Parse(payload.Span), cancel).ConfigureAwait(false);
        }
        catch (UnusableObjectException)
        {
            return null;
        }
    }

    /// <summary>Reads the newest check; null if there is none, or if it is unusable.</summary>
    public async Task<BackupCheck?> ReadNewestCheckAsync(CancellationToken cancel)
    {
        var checks = await ListChecksAsync("", cancel).ConfigureAwait(false);
        return checks is [.., var newest] ? await TryReadAsync(newest, cancel).ConfigureAwait(false) : null;
    }

    /// <summary>Reads an object, only to verify that it can be decrypted and has the right checksum.</summary>
    public Task VerifyAsync(string name, CancellationToken cancel) => ReadAsync(name, static payload => payload.Length, cancel);

    /// <summary>Reads the verified payloads of objects in order, and downloads the next ones meanwhile.</summary>
    /// <param name="describe">Returns an object's name and its approximate size.</param>
    public async IAsyncEnumerable<(T Item, ReadOnlyMemory<byte> Payload)> ReadAllAsync<T>(
        IEnumerable<T> items, Func<T, (string Name, long Bytes)> describe, [EnumeratorCancellation] CancellationToken cancel)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var next = items.GetEnumerator();
        var (reads, bytes) = (new Queue<(T Item, long Bytes, Task<ReadOnlyMemory<byte>> Payload)>(), 0L);
        try
        {
            while (true)
            {
                while (reads.Count < MaxReads && bytes < MemoryBudget.OfProcess.LogBytes && next.MoveNext())
                {
                    var (name, size) = describe(next.Current);
                    reads.Enqueue((next.Current, size, ReadAsync(name, static payload => payload, abandon.Token)));
                    bytes += size;
                }

                if (!reads.TryDequeue(out var read))
                {
                    yield break;
                }

                bytes -= read.Bytes;
                yield return (read.Item, await read.Payload.ConfigureAwait(false));
            }
        }
        finally
        {
#pragma warning disable CA1849 // CancelAsync uses the thread pool, which a simulation cannot repeat
            abandon.Cancel();
#pragma warning restore CA1849
        }
    }

    /// <summary>Completes an object's envelope on the caller's thread, and uploads it.</summary>
    public Task WriteAsync(string name, ObjectBuffer buffer, CancellationToken cancel)
    {
        ObjectEnvelope.Seal(FullName(name), buffer.Whole.Span, Keys);
        return Store.PutAsync(FullName(name), buffer.Whole, cancel);
    }

    public Task DeleteAsync(IEnumerable<string> names, CancellationToken cancel) =>
        names.Select(FullName).ToList() is { Count: > 0 } all ? Store.DeleteAsync(all, cancel) : Task.CompletedTask;

    /// <summary>Creates the exception for an object.</summary>
    /// <param name="reason">A sentence that begins with "it".</param>
    public UnusableObjectException Unusable(string name, string reason, Exception? cause = null) => new(name, $"{Location}/{name}", reason, cause);

    private string FullName(string name) => $"{Name}/{name}";

    /// <summary>Repeats a failed download, because a restore makes thousands and would otherwise have to start again.</summary>
    private async Task<byte[]?> GetAsync(string name, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await Store.GetAsync(FullName(name), cancel).ConfigureAwait(false);
            }
            catch (ArchivedObjectException archived)
            {
                throw Unusable(name, Archived, archived);
            }
            catch (IOException) when (attempt < MaxAttempts)
            {
                cancel.ThrowIfCancellationRequested();
            }
        }
    }

    private async Task<T> ReadAsync<T>(string name, Func<ReadOnlyMemory<byte>, T> parse, CancellationToken cancel)
    {
        var whole = await GetAsync(name, cancel).ConfigureAwait(false) ?? throw Unusable(name, "it is missing");
        try
        {
            return await Executor.Run("backup object", () => parse(ObjectEnvelope.Open(FullName(name), whole, Keys)), cancel).ConfigureAwait(false);
        }
        catch (InvalidDataException bad)
        {
            throw Unusable(name, bad.Message, bad);
        }
    }
}
