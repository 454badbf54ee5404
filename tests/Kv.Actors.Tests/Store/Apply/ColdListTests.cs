using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Snapshots;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Counts the disk reads of lists with an empty page cache, over values that were written in random order.</summary>
public sealed class ColdListTests : IDisposable
{
    private const int Keys = 10_000, ValueBytes = 3500, Blocks = ((Keys * ValueBytes) >> 20) + 1;
    private readonly ColdFile _file = new();
    private readonly MvccStore _store = new();
    private readonly MvccRoot _root;

    public ColdListTests()
    {
        var values = new CheckpointValues(_file, static failure => Assert.Fail(failure.Message));
        var checksum = Crc32C.Compute(new byte[ValueBytes]);
        var order = Enumerable.Range(0, Keys).ToArray();
        new Random(1).Shuffle(order);
        _store.BeginRestore();
        for (var i = 0; i < Keys; i++)
        {
            _store.Restore(new KeyVersion(Key(order[i]), values.PlaceOf(i * ValueBytes, ValueBytes, checksum), new Revision(i + 2, 0), i + 2, 1, LeaseId.None));
        }

        _root = _store.EndRestore(compactRevision: -1);
    }

    public void Dispose() => _file.Dispose();

    [Theory]
    [InlineData(RangeTarget.Key)]
    [InlineData(RangeTarget.Value)]
    public void A_whole_list_reads_each_block_once_in_file_order(RangeTarget target)
    {
        List(new RangeQuery(KeyRange.All) { Target = target });
        Assert.Equal(Blocks, _file.Reads.Count);
        Assert.Equal(_file.Reads.Order(), _file.Reads);
    }

    [Fact]
    public void Small_pages_need_a_few_reads_for_each_block()
    {
        for (var from = 0; from < Keys; from += 10)
        {
            List(new RangeQuery(new KeyRange(Key(from), [0])) { Limit = 10 });
        }

        Assert.InRange(_file.Reads.Count, Blocks, 5 * Blocks);
    }

    [Fact]
    public void A_stream_needs_a_few_reads_for_each_block()
    {
        var pager = RangePager.Begin(_root, new RangeQuery(KeyRange.All), aimBytes: 1 << 20).Value!;
        while (!pager.IsDone)
        {
            KvMapper.ToResponse(pager.Next(), keysOnly: false);
        }

        Assert.InRange(_file.Reads.Count, Blocks, 5 * Blocks);
    }

    [Fact]
    public void Single_keys_a_sparse_list_and_a_list_of_keys_read_nothing_ahead()
    {
        List(new RangeQuery(KeyRange.All), keysOnly: true);
        List(new RangeQuery(KeyRange.All) { Limit = 10 });
        for (var key = 0; key < 500; key++)
        {
            List(new RangeQuery(KeyRange.One(Key(key))));
        }

        Assert.InRange(_file.CachedPages.Count, 1, 2 * 500);
    }

    /// <summary>The node thread applies a transaction, and must not wait for the disk.</summary>
    [Fact]
    public void Only_a_transaction_outside_the_log_reads_ahead()
    {
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        var request = new TxnRequest { Success = { new RequestOp { RequestRange = all } } };

        Assert.True(new KvApplier(_store, new LeaseTable()).ApplyEncoded(request).Ok);
        Assert.Empty(_file.Reads);

        Assert.True(KvApplier.ReadTxnEncoded(_root, request).Ok);
        Assert.Equal(Blocks, _file.Reads.Count);
    }

    private static byte[] Key(int number) => [(byte)(number >> 8), (byte)number];

    private void List(RangeQuery query, bool keysOnly = false)
    {
        var response = new RangeResponseEncoder(VerifiedRange.Read(_root, query, keysOnly).Value!, keysOnly);
        response.WriteTo(new byte[response.Size()]);
    }

    /// <summary>A read-only file of zeros behind a page cache.</summary>
    private sealed class ColdFile : IDiskFile
    {
        private const int PageBytes = 4096;

        public HashSet<long> CachedPages { get; } = [];

        /// <summary>The offsets of the requests that reached the disk.</summary>
        public List<long> Reads { get; } = [];

        public string Path => "cold";

        public long Length => Keys * ValueBytes;

        public int Read(Span<byte> buffer, long offset)
        {
            Prefetch(offset, buffer.Length);
            buffer.Clear();
            return buffer.Length;
        }

        public void Prefetch(long offset, int bytes)
        {
            var before = CachedPages.Count;
            for (var page = offset / PageBytes; page * PageBytes < offset + bytes; page++)
            {
                CachedPages.Add(page);
            }

            if (CachedPages.Count > before)
            {
                Reads.Add(offset);
            }
        }

        public void DropCache() => CachedPages.Clear();

        public void Dispose() => DropCache();

        public void Write(ReadOnlySpan<byte> data, long offset) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        public void Allocate(long bytes) => throw new NotSupportedException();

        public void SetLength(long bytes) => throw new NotSupportedException();
    }
}
