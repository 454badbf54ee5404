using Kv.Load.Workloads;

namespace Kv.Load.Nodes;

/// <summary>An API server's calls other than writes and watches.</summary>
internal static class StoreCalls
{
    private const string Range = "/etcdserverpb.KV/Range";
    private const int PageKeys = 10_000, Attempts = 5;

    /// <summary>Counts a resource's objects, and returns the store's revision.</summary>
    public static Task<long> CountAsync(Resource resource) =>
        CallAsync(resource.Link, Range, RangeOf(resource.Prefix, resource.End, revision: 0, countOnly: true), Resource.RevisionOf);

    public static Task<long> GrantAsync(MemberLink link, TimeSpan ttl) =>
        CallAsync(link, "/etcdserverpb.Lease/LeaseGrant", NumberOf((long)ttl.TotalSeconds), static response => ProtoFields.FindNumber(response, 2));

    public static Task CompactAsync(MemberLink link, long revision) => CallAsync(link, "/etcdserverpb.KV/Compact", NumberOf(revision), Resource.RevisionOf);

    /// <summary>Reads a resource in pages at one revision, as a starting API server does.</summary>
    /// <exception cref="InvalidDataException">The pages do not have as many objects as the first has announced.</exception>
    public static async Task ListAsync(Resource resource, MemberLink link)
    {
        var first = await CallAsync(link, Range, RangeOf(resource.Prefix, resource.End, revision: 0), ReadPage);
        var page = first;
        var listed = page.Keys;
        while (page.HasMore)
        {
            page = await CallAsync(link, Range, RangeOf(page.NextKey, resource.End, first.Revision), ReadPage);
            listed += page.Keys;
        }

        if (listed != first.Total)
        {
            throw new InvalidDataException($"the list has {listed} of {first.Total} objects");
        }
    }

    private static async Task<T> CallAsync<T>(MemberLink link, string path, byte[] request, Func<ReadOnlySpan<byte>, T> read)
        where T : struct
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (await link.CallAsync(path, request, read) is { } result)
            {
                return result;
            }

            await MemberLink.PauseAsync();
        }

        throw new IOException($"{path} failed");
    }

    private static byte[] NumberOf(long number)
    {
        var request = new Message(stackalloc byte[16]);
        request.Number(1, number);
        return request.Written.ToArray();
    }

    private static byte[] RangeOf(byte[] from, byte[] end, long revision, bool countOnly = false)
    {
        var request = new Message(stackalloc byte[256]);
        request.Bytes(1, from);
        request.Bytes(2, end);
        request.Number(3, PageKeys);
        request.Number(4, revision);
        request.Number(9, countOnly ? 1 : 0);
        return request.Written.ToArray();
    }

    private static Page ReadPage(ReadOnlySpan<byte> response)
    {
        var keys = 0;
        ReadOnlySpan<byte> last = default;
        for (var fields = new ProtoFields(response); fields.Next();)
        {
            if (fields.Field == 2)
            {
                keys++;
                last = fields.Bytes;
            }
        }

        var hasMore = ProtoFields.FindNumber(response, 3) != 0;
        return new Page(Resource.RevisionOf(response), keys, ProtoFields.FindNumber(response, 4), hasMore, [.. ProtoFields.Find(last, 1), 0]);
    }

    private readonly record struct Page(long Revision, int Keys, long Total, bool HasMore, byte[] NextKey);
}
