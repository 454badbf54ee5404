using System.Runtime.CompilerServices;
using Kv.Client.Connections;

namespace Kv.Client.Watching;

/// <summary>Reads a range of any size in pages, all at the revision of the first.</summary>
internal static class RangePages
{
    private const int EntriesPerPage = 1000;

    /// <summary>Reads page by page, in order of the keys.</summary>
    /// <exception cref="KvCompactedException">History was compacted between two pages.</exception>
    public static async IAsyncEnumerable<KvEntryList> ReadAsync(
        KvConnection connection, KvRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var options = new KvReadOptions { Limit = EntriesPerPage };
        while (true)
        {
            var response = await connection.CallAsync(Rpcs.Range, options.ToRequest(range), cancellationToken).ConfigureAwait(false);
            var revision = options.Revision == 0 ? response.Header.Revision : options.Revision;
            yield return new KvEntryList(response, revision);
            if (!response.More)
            {
                yield break;
            }

            (options, range) = (options with { Revision = revision }, range.After(response.Kvs[^1].Key.Memory));
        }
    }
}
