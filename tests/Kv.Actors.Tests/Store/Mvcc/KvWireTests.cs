using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class KvWireTests
{
    [Fact]
    public void Bytes_equal_those_of_the_generated_classes()
    {
        const int seed = 20251;
        var random = new Random(seed);
        for (var i = 0; i < 2000; i++)
        {
            var version = Any(random);
            var previous = random.Next(2) == 0 ? Any(random) : null;
            foreach (var keysOnly in new[] { false, true })
            {
                var expected = KvMapper.ToKeyValue(version, keysOnly).ToByteArray();
                var bytes = new byte[KvWire.KeyValueSize(version, keysOnly)];
                Assert.Equal(bytes.Length, KvWire.WriteKeyValue(bytes, version, keysOnly));
                Assert.True(expected.AsSpan().SequenceEqual(bytes), $"seed {seed}, case {i}");
            }

            var message = new Event
            {
                Type = version.IsTombstone ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
                Kv = KvMapper.ToKeyValue(version),
                PrevKv = previous is null ? null : KvMapper.ToKeyValue(previous),
            };
            var written = new byte[KvWire.EventSize(version, previous)];
            Assert.Equal(written.Length, KvWire.WriteEvent(written, version, previous));
            Assert.True(message.ToByteArray().AsSpan().SequenceEqual(written), $"seed {seed}, case {i}");
        }
    }

    [Fact]
    public void A_range_reply_equals_the_generated_response()
    {
        const int seed = 7;
        var random = new Random(seed);
        var store = new MvccStore();
        var txn = store.BeginTxn();
        for (var i = 0; i < 300; i++)
        {
            txn.Put(BitConverter.GetBytes(random.Next()), new byte[random.Next(300)], new LeaseId(random.Next(2)));
        }

        txn.End();
        var root = store.Publish();
        foreach (var limit in new[] { 0, 1, 299, 300 })
        {
            foreach (var keysOnly in new[] { false, true })
            {
                var request = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), Limit = limit, KeysOnly = keysOnly };
                var expected = root.Read(request).Value!;
                expected.Header.ClusterId = ulong.MaxValue;
                expected.Header.MemberId = 1;
                expected.Header.RaftTerm = 300;
                var reply = new RangeResponseEncoder(root.Range(KvMapper.QueryOf(request)).Value!, keysOnly);
                (reply.ClusterId, reply.MemberId, reply.RaftTerm) = (ulong.MaxValue, 1, 300);
                var output = new ArrayBufferWriter<byte>();
                reply.WriteTo(output);
                Assert.Equal(expected.ToByteArray(), output.WrittenSpan.ToArray());
                Assert.Equal(output.WrittenCount, reply.Size());
                var parts = new ArrayBufferWriter<byte>();
                for (var from = 0; parts.WrittenCount < reply.Size();)
                {
                    Assert.Equal(parts.WrittenCount + reply.WritePart(parts, ref from, enough: 500), parts.WrittenCount);
                }

                Assert.Equal(output.WrittenSpan, parts.WrittenSpan);
            }
        }

        var none = new RangeResponseEncoder(new MvccStore().Root.Range(new(KeyRange.One([1]))).Value!, keysOnly: false);
        Assert.Equal(new byte[] { 0x0a, 2, 0x18, 1 }, Written(none));
    }

    /// <summary>
    /// Compares with protobuf's own parser. Both must accept and refuse the same input: this service's bytes, those of later versions, and damaged
    /// bytes.
    /// </summary>
    [Fact]
    public void Records_read_as_the_generated_classes_read_them()
    {
        const int seed = 20261;
        var random = new Random(seed);
        int taken = 0, refused = 0;
        for (var i = 0; i < 3000; i++)
        {
            var version = Any(random);
            var bytes = KvMapper.ToKeyValue(version).ToByteArray().ToList();
            if (random.Next(3) == 0)
            {
                byte[][] later = [[0x38, 5], [0x45, 1, 2, 3, 4], [0x49, 1, 2, 3, 4, 5, 6, 7, 8], [0x52, 2, 9, 9], [0xfa, 0x7f, 0], [0x08, 7]];
                bytes.InsertRange(random.Next(2) == 0 ? 0 : bytes.Count, later[random.Next(later.Length)]);
            }

            switch (random.Next(3))
            {
                case 0:
                    var cut = random.Next(Math.Min(bytes.Count, 20));
                    bytes.RemoveRange(bytes.Count - cut, cut);
                    break;
                case 1:
                    bytes[random.Next(Math.Min(bytes.Count, 40))] ^= (byte)(1 << random.Next(8));
                    break;
            }

            var read = KvWire.TryReadRecord(bytes.ToArray(), version.Revision, version.IsTombstone, new ValueSegments(), out var got);
            KeyValue? expected = null;
            try
            {
                expected = KeyValue.Parser.WithDiscardUnknownFields(true).ParseFrom(bytes.ToArray());
            }
            catch (InvalidProtocolBufferException)
            {
                refused++;
            }

            var belongs = expected is not null && !expected.Key.IsEmpty
                && (version.IsTombstone || (expected.Version > 0 && expected.ModRevision == version.ModRevision));
            Assert.True(!read || belongs, $"seed {seed}, case {i}: accepted, but protobuf refuses it");
            if (read)
            {
                taken++;
                var of = version.IsTombstone ? KeyVersion.Tombstone(expected!.Key.ToByteArray(), version.Revision) : null;
                Assert.Equal(of is null ? expected : KvMapper.ToKeyValue(of), KvMapper.ToKeyValue(got!));
            }
            else if (belongs)
            {
                Assert.Contains(bytes, static b => (b & 7) is 3 or 4);      // a group, the only additional refusal
            }
        }

        Assert.True(taken > 1500 && refused > 300, $"{taken} taken, {refused} refused");
    }

    private static byte[] Written(RangeResponseEncoder reply)
    {
        var output = new ArrayBufferWriter<byte>();
        reply.WriteTo(output);
        return output.WrittenSpan.ToArray();
    }

    private static KeyVersion Any(Random random)
    {
        var key = new byte[random.Next(1, 200)];
        random.NextBytes(key);
        var mod = new Revision(random.NextInt64(1, 1L << random.Next(1, 62)), random.Next(3));
        if (random.Next(3) == 0)
        {
            return KeyVersion.Tombstone(key, mod);
        }

        var lease = random.Next(3) switch
        {
            0 => 0,
            1 => random.NextInt64(),
            _ => -random.NextInt64(),
        };
        return new KeyVersion(key, new byte[random.Next(300)], mod, random.NextInt64(1, mod.Main + 1), random.NextInt64(1, 1000), new LeaseId(lease));
    }
}
