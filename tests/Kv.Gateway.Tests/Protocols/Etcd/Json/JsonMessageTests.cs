using System.Buffers;
using System.Collections;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Json;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Gateway.Protos.V3Electionpb;
using Kv.Gateway.Protos.V3Lockpb;
using Kv.Gateway.Tests.Http2;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Json;

/// <summary>
/// Compares JSON parsing and formatting with Google.Protobuf's formatter. <see cref="RecordedCallsTests"/> covers the extra forms that etcd accepts.
/// </summary>
public sealed class JsonMessageTests
{
    private static readonly int _maxMessages = JsonLimits.MessagesFor(128);

    private static readonly JsonFormatter _google = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    private static readonly MessageDescriptor[] _types = [.. JsonRoutes.Of(
        [.. ServicesReflection.Descriptor.Services, .. LockserviceReflection.Descriptor.Services, .. ElectionserviceReflection.Descriptor.Services])
        .Values.SelectMany(static method => new[] { method.InputType, method.OutputType }).Distinct()
        .OrderBy(static type => type.FullName, StringComparer.Ordinal)];

    [Fact]
    public void Random_messages_of_every_type_match_the_Google_formatter_in_both_directions()
    {
        var seed = TestSeeds.First;
        var random = new Random(seed);
        for (var round = 0; round < 2_000; round++)
        {
            var message = Some(random, _types[round % _types.Length], depth: 4);
            var expected = _google.Format(message);
            var written = Write(message, random.Next(1, 40));
            Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(written)), $"seed {seed}, round {round}: {written} and not {expected}");
            Assert.True(written == Write(message, int.MaxValue), $"seed {seed}, round {round}: {written} differs from the text of one piece");
            var read = JsonMessageReader.Read(Encoding.UTF8.GetBytes(written), message.Descriptor, _maxMessages);
            Assert.True(message.Equals(read), $"seed {seed}, round {round}: {read} and not {message}");
        }
    }

    [Theory]
    [InlineData("""{"limit":"9223372036854775807"}""", long.MaxValue)]
    [InlineData("""{"limit":-9223372036854775808}""", long.MinValue)]
    [InlineData("""{"limit":9223372036854775807.0}""", long.MaxValue)]
    [InlineData("""{"limit":"1e3"}""", 1000)]
    [InlineData("""{"limit":0.05e2}""", 5)]
    public void Whole_numbers_are_taken_in_every_form(string json, long limit) =>
        Assert.Equal(limit, ((RangeRequest)JsonMessageReader.Read(Encoding.UTF8.GetBytes(json), RangeRequest.Descriptor, _maxMessages)).Limit);

    [Fact]
    public async Task A_partial_object_counts_as_memory_until_it_is_complete_or_memory_runs_out()
    {
        var full = false;
        var memory = new FakeResponseMemory(() => full ? 0 : long.MaxValue);
        foreach (var isShort in (bool[])[false, true])
        {
            full = false;
            var pipe = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
            using var requests = new JsonRequestReader(
                pipe.Reader, RangeRequest.Descriptor, isStream: false, new JsonLimits(1_000_000, _maxMessages), new ClientMemory(memory, TimeProvider.System));
            var reading = requests.NextAsync(default).AsTask();
            await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes($"{{\"key\":\"{new string('a', 400_000)}"));
            Assert.Equal(400_008, memory.Held);
            full = isShort;
            await pipe.Writer.WriteAsync("\""u8.ToArray());
            await pipe.Writer.WriteAsync("}"u8.ToArray());
            if (isShort)
            {
                Assert.Equal(StatusCode.ResourceExhausted, (await Assert.ThrowsAsync<RpcException>(() => reading)).StatusCode);
            }
            else
            {
                await reading;
            }

            requests.Dispose();
            Assert.Equal(0, memory.Held);
        }
    }

    /// <summary>The web server reads the rest of a refused request, and logged an error where it could not.</summary>
    [Theory]
    [InlineData("{\"limit\":\"x\"} rest")]
    [InlineData("[] rest")]
    [InlineData("{\"key\":\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    public async Task The_rest_of_a_refused_request_can_be_read(string body)
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(body));
        using var requests = new JsonRequestReader(
            pipe.Reader, RangeRequest.Descriptor, isStream: false, new JsonLimits(10, _maxMessages),
            new ClientMemory(new FakeResponseMemory(static () => long.MaxValue), TimeProvider.System));
        await Assert.ThrowsAsync<RpcException>(() => requests.NextAsync(default).AsTask());
        await pipe.Writer.CompleteAsync();
        Assert.True((await pipe.Reader.ReadAsync()).IsCompleted);
    }

    /// <summary>With the largest <c>--max-txn-ops</c>, too: what a gRPC client may send is taken in JSON.</summary>
    [Theory]
    [InlineData(128)]
    [InlineData(10_000)]
    public void The_largest_transaction_can_be_sent(int maxOps)
    {
        var compares = string.Join(',', Enumerable.Repeat("{}", maxOps));
        var puts = string.Join(',', Enumerable.Repeat("""{"request_put":{}}""", maxOps));
        var json = $"{{\"compare\":[{compares}],\"success\":[{puts}],\"failure\":[{puts}]}}";
        Assert.Equal(
            maxOps, ((TxnRequest)JsonMessageReader.Read(Encoding.UTF8.GetBytes(json), TxnRequest.Descriptor, JsonLimits.MessagesFor(maxOps))).Failure.Count);
    }

    [Fact]
    public void A_request_of_very_many_messages_is_refused_before_they_fill_the_memory()
    {
        var json = $"{{\"compare\":[{string.Join(',', Enumerable.Repeat("{}", 100_000))}]}}";
        var refused = Assert.Throws<RpcException>(() => JsonMessageReader.Read(Encoding.UTF8.GetBytes(json), TxnRequest.Descriptor, _maxMessages));
        Assert.Equal((StatusCode.InvalidArgument, "proto: more than 20001 messages in one request"), (refused.StatusCode, refused.Status.Detail));
    }

    [Theory]
    [InlineData("""{"limit":1e400}""", "(line 1:10): invalid value for int64 field limit: 1e400")]
    [InlineData("""{"limit":"+1"}""", "(line 1:10): invalid value for int64 field limit: \"+1\"")]
    [InlineData("""{"limit":"01"}""", "(line 1:10): invalid value for int64 field limit: \"01\"")]
    [InlineData("""{"limit":"1 "}""", "(line 1:10): invalid value for int64 field limit: \"1 \"")]
    [InlineData("{\n \"key\":\"%%%\"}", "(line 2:8): invalid value for bytes field key: \"%%%\"")]
    [InlineData("""{"key":"\ud800"}""", "(line 1:8): invalid escape in text")]
    [InlineData("""{"\ud800":1}""", "(line 1:2): invalid escape in text")]
    [InlineData("""{"key":["YQ=="]}""", "(line 1:8): invalid value for bytes field key: [")]
    [InlineData("""{"key":"YQ==","key":null}""", "(line 1:15): duplicate field \"key\"")]
    public void Wrong_values_are_named_with_field_line_and_column(string json, string text)
    {
        var refused = Assert.Throws<RpcException>(() => JsonMessageReader.Read(Encoding.UTF8.GetBytes(json), RangeRequest.Descriptor, _maxMessages));
        Assert.Equal((StatusCode.InvalidArgument, $"proto: {text}"), (refused.StatusCode, refused.Status.Detail));
    }

    [Fact]
    public void Nesting_is_limited_and_an_error_quotes_only_part_of_a_long_value()
    {
        var deep = Encoding.UTF8.GetBytes("{\"x\":" + new string('[', 1_000_000) + new string(']', 1_000_000) + "}");
        Assert.Equal(
            StatusCode.InvalidArgument, Assert.Throws<RpcException>(() => JsonMessageReader.Read(deep, RangeRequest.Descriptor, _maxMessages)).StatusCode);
        var nested = Encoding.UTF8.GetBytes(
            string.Concat(Enumerable.Repeat("{\"success\":[{\"request_txn\":", 100_000)) + "{}" + string.Concat(Enumerable.Repeat("}]}", 100_000)));
        Assert.Equal(
            StatusCode.InvalidArgument, Assert.Throws<RpcException>(() => JsonMessageReader.Read(nested, TxnRequest.Descriptor, _maxMessages)).StatusCode);
        var digits = Encoding.UTF8.GetBytes("{\"limit\":" + new string('9', 1_000_000) + "}");
        Assert.True(Assert.Throws<RpcException>(() => JsonMessageReader.Read(digits, RangeRequest.Descriptor, _maxMessages)).Status.Detail.Length < 200);
    }

    [Theory]
    [InlineData("""{"a":"}\"]\\"} """, 14)]
    [InlineData("""{"a":[{},"{"]}{"b":1}""", 14)]
    [InlineData("""{"a":{}""", -1)]
    [InlineData("""{"a":"}""", -1)]
    public void An_object_ends_at_the_same_position_however_the_input_is_split(string json, int end)
    {
        for (var size = 1; size <= json.Length; size++)
        {
            var scanner = new JsonValueScanner();
            var (found, passed) = (-1, 0);
            foreach (var piece in Encoding.UTF8.GetBytes(json).Chunk(size))
            {
                if (scanner.TryFindEnd(piece, out var inPiece))
                {
                    found = passed + inPiece;
                    break;
                }

                Assert.Equal(piece.Length, inPiece);
                passed += inPiece;
            }

            Assert.Equal(end, found);
        }
    }

    /// <summary>Formats the message as JSON, with its bytes split into segments.</summary>
    private static string Write(IMessage message, int pieceBytes)
    {
        var output = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(output, JsonBody.Format);
        var bytes = new DataQueue();
        bytes.Add(message.ToByteArray());
        var fields = new JsonMessageWriter(json, bytes, message.Descriptor, pieceBytes);
        while (fields.WriteNext())
        {
        }

        json.Flush();
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }

    private static IMessage Some(Random random, MessageDescriptor type, int depth)
    {
        var message = type.Parser.ParseFrom(ReadOnlySpan<byte>.Empty);
        foreach (var field in type.Fields.InDeclarationOrder().Where(_ => random.Next(2) == 0))
        {
            if (depth == 0 && field.FieldType == FieldType.Message)
            {
                continue;
            }

            if (field.IsRepeated)
            {
                for (var i = random.Next(4); i > 0; i--)
                {
                    ((IList)field.Accessor.GetValue(message)).Add(Value(random, field, depth));
                }
            }
            else
            {
                field.Accessor.SetValue(message, Value(random, field, depth));
            }
        }

        return message;
    }

    private static object Value(Random random, FieldDescriptor field, int depth) => field.FieldType switch
    {
        FieldType.Message => Some(random, field.MessageType, depth - 1),
        FieldType.Bool => random.Next(2) == 0,
        FieldType.Int32 => random.Next(-3, 3),
        FieldType.UInt32 => (uint)random.Next(3),
        FieldType.Int64 => random.Next(3) switch { 0 => 0L, 1 => long.MinValue + random.Next(3), _ => random.NextInt64() },
        FieldType.UInt64 => random.Next(2) == 0 ? 0UL : ulong.MaxValue - (ulong)random.Next(3),
        FieldType.Enum => field.EnumType.Values[random.Next(field.EnumType.Values.Count)].Number,
        FieldType.String => random.Next(4) switch { 0 => "", 1 => "<&>\u2028\"\\\n", 2 => "Grüße 🙂", _ => new string('x', random.Next(100)) },
        FieldType.Bytes => ByteString.CopyFrom([.. Enumerable.Range(0, random.Next(100)).Select(_ => (byte)random.Next(256))]),
        _ => throw new InvalidOperationException($"{field.FullName}: add {field.FieldType} here and to the writer"),
    };
}
