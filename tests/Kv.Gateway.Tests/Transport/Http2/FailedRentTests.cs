using System.Buffers;
using System.IO.Compression;
using Grpc.Core;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Persistence.GarbageCollection;
using Kv.Testing.Pools;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Fails each rent of each class that holds pooled arrays. No array may get two owners or none, and no byte may change.</summary>
public sealed class FailedRentTests
{
    private static readonly byte[] _bytes = TestMessages.Bytes(300_000);

    public static TheoryData<int, int> Messages => new() { { 100, 0 }, { 20_000, 0 }, { 300_000, 0 }, { 100, 300_000 }, { 150_000, 150_000 } };

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_writer_moves_its_bytes_to_a_queue(int written, int deferred)
    {
        var writer = new DataWriter();
        var rents = PoolCheck.FailEachRent(() =>
        {
            var queue = new DataQueue();
            try
            {
                for (var message = 0; message < 2; message++)
                {
                    writer.Begin(expected: message * written);
                    TestMessages.WriteInPieces(writer, _bytes.AsSpan(0, written));
                    writer.Defer(TestMessages.Long(_bytes.AsMemory(0, deferred)));
                    writer.MoveTo(queue);
                }

                byte[] one = [.. _bytes.AsSpan(0, written), .. _bytes.AsSpan(0, deferred)];
                AssertSame([.. one, .. one], TakeAll(queue));
            }
            finally
            {
                writer.Clear();
                queue.Clear();
            }
        });

        Assert.True(rents >= 2);
    }

    [Fact]
    public void A_queue_divides_a_large_item_into_small_arrays() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        var queue = new DataQueue(new FakeResponseMemory(static () => 0));
        try
        {
            queue.Add(new LongMessage(_bytes.Length, items: 1, WriteWhole));
            AssertSame(_bytes, TakeAll(queue));
        }
        finally
        {
            queue.Clear();
        }

        static int WriteWhole(IBufferWriter<byte> output, ref int from, int enough)
        {
            _bytes.CopyTo(output.GetSpan(_bytes.Length));
            output.Advance(_bytes.Length);
            return _bytes.Length;
        }
    }) > 5);

    [Fact]
    public void A_queue_never_continues_a_message_after_a_lost_part() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        var queue = new DataQueue();
        queue.Add(TestMessages.Long(_bytes));
        try
        {
            if (Record.Exception(() => queue.Add([1])) is null)
            {
                AssertSame([.. _bytes, 1], TakeAll(queue));
                return;
            }

            var taken = new ArrayBufferWriter<byte>();
            var failure = Record.Exception(() => queue.MoveTo(taken, queue.Length));
            Assert.True(failure is IOException || taken.WrittenCount == _bytes.Length, failure?.ToString());
            AssertSame(_bytes.AsSpan(0, taken.WrittenCount), taken.WrittenSpan);
        }
        finally
        {
            queue.Clear();
        }
    }) > 5);

    [Fact]
    public void The_serializer_of_a_thread_writes_the_next_message_whole() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        var failure = Record.Exception(static () => MessageSerializer.Write(TestMessages.InPieces, _bytes).Clear());
        Assert.True(failure is null or InsufficientMemoryException, failure?.ToString());

        var next = MessageSerializer.Write(TestMessages.InPieces, _bytes[1..]);
        var copy = new ArrayBufferWriter<byte>();
        next.CopyTo(copy);
        next.Clear();
        AssertSame(_bytes.AsSpan(1), copy.WrittenSpan[MessagePrefix.Bytes..]);
    }) > 5);

    [Fact]
    public void A_buffer_keeps_its_bytes() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        using var buffer = new PooledBuffer();
        foreach (var piece in _bytes.Chunk(7000))
        {
            if (Record.Exception(() => buffer.Write(piece)) is InsufficientMemoryException)
            {
                buffer.Write(piece);
            }
        }

        AssertSame(_bytes, buffer.Unread.Span);
    }) > 3);

    [Fact]
    public void An_upload_is_whole_or_fails() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        using var upload = new UploadBuffer(TestMessages.PrefixOf(_bytes.Length));
        upload.Write(new ReadOnlySequence<byte>(_bytes));
        Assert.True(upload.TryComplete(out var payload));
        AssertSame(_bytes, payload.ToArray());
    }) > 3);

    [Fact]
    public void A_compressed_request_is_whole_after_a_second_attempt()
    {
        var packed = new MemoryStream();
        using (var packing = new GZipStream(packed, CompressionLevel.Fastest))
        {
            packing.Write(_bytes);
        }

        var payload = new ReadOnlySequence<byte>(packed.ToArray());
        Assert.Equal(1, PoolCheck.FailEachRent(() => AssertSame(_bytes, MessageDecoder.Unpack(payload, _bytes.Length))));
    }

    [Fact]
    public void A_request_that_does_not_fit_is_refused_and_stops_no_member()
    {
        var failure = new InsufficientMemoryException();
        var isUnplanned = false;
        var marshaller = Marshallers.Create<byte[]>(TestMessages.InPieces.ContextualSerializer, _ =>
        {
            isUnplanned |= LargeArrays.IsUnplanned(failure);
            throw failure;
        });

        var refusal = Assert.Throws<RpcException>(() => MessageDecoder.Read(marshaller, new ReadOnlySequence<byte>(_bytes), isStream: false));

        Assert.Equal(StatusCode.ResourceExhausted, refusal.StatusCode);
        Assert.False(isUnplanned);
    }

    [Fact]
    public async Task A_long_message_of_Grpc_AspNetCore_is_whole_or_aborts_its_call() => Assert.True(await PoolCheck.FailEachRentAsync(static async () =>
    {
        using var body = new MemoryStream();
        var http = new DefaultHttpContext { Response = { Body = body } };
        var sender = new MessageSender(http, new ClientMemory(new FakeResponseMemory(static () => long.MaxValue), TimeProvider.System));
        var message = MessageSerializer.Write(TestMessages.Deferred, _bytes);
        try
        {
            sender.Serialize(message, package: null!);
            await sender.SendLongAsync();
            AssertSame(_bytes, body.ToArray().AsSpan(MessagePrefix.Bytes));
        }
        catch (InsufficientMemoryException)
        {
            await sender.CloseAsync();
            var sent = body.ToArray().Skip(MessagePrefix.Bytes).ToArray();
            AssertSame(_bytes.AsSpan(0, sent.Length), sent);
        }
    }) > 3);

    private static byte[] TakeAll(DataQueue queue)
    {
        var taken = new ArrayBufferWriter<byte>();
        queue.MoveTo(taken, queue.Length);
        return taken.WrittenSpan.ToArray();
    }

    private static void AssertSame(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> actual) =>
        Assert.True(expected.SequenceEqual(actual), $"{actual.Length} of {expected.Length} bytes, of which {expected.CommonPrefixLength(actual)} are right");
}
