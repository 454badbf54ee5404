using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Request headers for which Kestrel would close the connection. Here each is served or fails alone, and the connection stays open.</summary>
public sealed class RequestHeadTests(NodeHost node) : IClassFixture<NodeHost>
{
    private const string Served = "200 0", Malformed = "reset 1", TooLong = "reset 6";   // :status and grpc-status, or the code of the stream's reset
    private static readonly byte[] _regular = [.. Field("content-type", "application/grpc"), .. Field("te", "trailers")];
    private static readonly byte[] _good = Head(Field(":authority", "127.0.0.1:2379"));

    public static TheoryData<string> Authorities => new(
        "10.0.0.1:2379,10.0.0.2:2379", "", "http://127.0.0.1:2379", "https://a,http://b", " ", "a b", "%2Ftmp%2Fkv.sock", "/tmp/kv.sock", "unix:/tmp/kv.sock",
        "dns:///a:1", ":2379", "[::1]:2379", "[fe80::1%25eth0]:2379", "[::1", "user@host", "a\tb", "\"<>\\^`{|}",
        "#?*", "ü:1", "a:b:c", new string('a', 9000), new string(',', 70_000));

    [Theory]
    [MemberData(nameof(Authorities))]
    public async Task A_call_is_served_whatever_its_authority_is(string authority)
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Served, await connection.CallAsync(_good));
        foreach (var field in (byte[][])[Field(":authority", authority), [1, .. Field("", authority)[2..]], [0x41, .. Field("", authority)[2..]]])
        {
            Assert.Equal(Served, await connection.CallAsync(Head(field)));
        }

        if (authority.Length < 1000)
        {
            Assert.Equal(Served, await connection.CallAsync(Head([0xbe])));   // the same field again, by its index in HPACK's table
            // Its name from there, with another value.
            Assert.Equal(Served, await connection.CallAsync(Head([.. Integer(0, 4, 62), .. Field("", "a,b")[2..]])));
        }
    }

    [Fact]
    public async Task An_authority_may_hold_any_byte_except_control_characters()
    {
        using var connection = await ConnectAsync(node.Endpoint);
        for (var b = 0; b < 256; b++)
        {
            var isControl = b is < 32 and not '\t' or 127;
            Assert.Equal((b, isControl ? Malformed : Served), (b, await connection.CallAsync(Head(Field(":authority", [(byte)'a', (byte)b])))));
        }
    }

    /// <summary>"10.0.0.1:2379,10.0.0.2:2379" and "http://127.0.0.1:2379" by Huffman's code.</summary>
    [Theory]
    [InlineData("081702e05c3704cbaffd040b81702e2b8265d7ff")]
    [InlineData("9d29aee30c044eae05c0b86e09975f")]
    public async Task An_authority_may_be_Huffman_coded(string coded)
    {
        var bytes = Convert.FromHexString(coded);
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Served, await connection.CallAsync(Head([0x41, (byte)(0x80 | bytes.Length), .. bytes])));
        Assert.Equal(Served, await connection.CallAsync(Head([0xbe])));
    }

    [Theory]
    [InlineData(200, 1, Served)]
    [InlineData(20_000, 1, Served)]
    [InlineData(10, 6_000, Served)]
    [InlineData(1, 60_000, Served)]
    [InlineData(15, 1_000_000, Served)]
    [InlineData(16, 1_048_600, TooLong)]
    [InlineData(21, 1_000_000, TooLong)]
    public async Task Metadata_may_be_sixteen_mebibytes_in_any_number_of_fields(int fields, int bytes, string answer)
    {
        var value = new string('v', bytes);
        byte[] block = [.. _good, .. Enumerable.Range(0, fields).SelectMany(i => Field($"m{i % 1000}", value))];
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Served, await connection.CallAsync(_good));
        Assert.Equal(answer, await connection.CallAsync(block));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    [Fact]
    public async Task A_short_header_block_that_repeats_a_long_indexed_field_is_refused()
    {
        byte[] Repeated(int times) => [.. _good, .. Field("m", new string('v', 3900), isIndexed: true), .. Enumerable.Repeat((byte)0xbe, times)];
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Served, await connection.CallAsync(Repeated(4000)));
        Assert.Equal(TooLong, await connection.CallAsync(Repeated(100_000)));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    [Fact]
    public async Task Known_fields_are_found_after_any_number_of_other_fields()
    {
        var others = Enumerable.Range(0, 500).SelectMany(static i => Field($"m{i}", new string('v', 500))).ToArray();
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Served, await connection.CallAsync([.. _good, .. others, .. Field("client-api-version", "9.87")]));
        Assert.Contains("client_api_version=\"9.87\"", (await node.GetAsync("/metrics")).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("m", "a\0b", Malformed)]
    [InlineData("m", "a\nb", Malformed)]
    [InlineData("m", "a\rb", Malformed)]
    [InlineData("m", "a\u0001b", Malformed)]
    [InlineData("m", "a\tb", Served)]
    [InlineData("m", "ü", Served)]
    [InlineData("m", " a ", Served)]
    [InlineData("Upper", "a", Malformed)]
    [InlineData("a b", "a", Malformed)]
    [InlineData("ü", "a", Malformed)]
    [InlineData("", "a", Malformed)]
    [InlineData("a:b", "a", Malformed)]
    [InlineData(":path", "/late", Malformed)]
    [InlineData("connection", "close", Malformed)]
    [InlineData("transfer-encoding", "chunked", Malformed)]
    [InlineData("te", "gzip", Malformed)]
    [InlineData("content-length", "8", Served)]
    [InlineData("content-length", "7", Malformed)]
    [InlineData("content-length", "9", Malformed)]
    [InlineData("content-length", "many", Malformed)]
    [InlineData("host", "a,b", Served)]
    public async Task A_malformed_field_fails_at_most_one_call(string name, string value, string answer)
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(answer, await connection.CallAsync([.. _good, .. Field(name, value)], frameBytes: 20));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    /// <summary>A malformed timeout or binary value causes an error instead of being ignored.</summary>
    [Theory]
    [InlineData("grpc-timeout", "5s", "malformed grpc-timeout: transport: timeout unit is not recognized: \"5s\"")]
    [InlineData("grpc-timeout", "5", "malformed grpc-timeout: transport: timeout string is too short: \"5\"")]
    [InlineData("grpc-timeout", "100000000S", "malformed grpc-timeout: transport: timeout string is too long: \"100000000S\"")]
    [InlineData("grpc-timeout", "-1S", "malformed grpc-timeout: strconv.ParseUint: parsing \"-1\": invalid syntax")]
    [InlineData("x-bin", "!!", "malformed binary metadata \"!!\" in header \"x-bin\": illegal base64 data at input byte 0")]
    [InlineData("x-bin", "YQ=", "malformed binary metadata \"YQ=\" in header \"x-bin\": illegal base64 data at input byte 2")]
    [InlineData("x-bin", "YQ==,Yg==", "malformed binary metadata \"YQ==,Yg==\" in header \"x-bin\": illegal base64 data at input byte 2")]
    [InlineData("x-bin", " YQ==", "malformed binary metadata \" YQ==\" in header \"x-bin\": illegal base64 data at input byte 0")]
    [InlineData("x-bin", "YQ\t", "malformed binary metadata \"YQ\\t\" in header \"x-bin\": illegal base64 data at input byte 2")]
    [InlineData("grpc-trace-bin", "Y", "malformed binary metadata \"Y\" in header \"grpc-trace-bin\": illegal base64 data at input byte 0")]
    [InlineData("x-bin", "YQ", null)]
    [InlineData("x-bin", "YR==", null)]
    [InlineData("x-bin", "", null)]
    public async Task A_malformed_time_or_binary_value_refuses_the_call(string name, string value, string? refusal)
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(refusal is null ? Served : $"400 13 {refusal}", await connection.CallAsync([.. _good, .. Field(name, value)]));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    [Theory]
    [InlineData(":status", "200")]
    [InlineData(":other", "x")]
    [InlineData(":authority", "again")]
    [InlineData(":method", "POST")]
    public async Task An_unknown_or_repeated_pseudo_header_fails_one_call(string name, string value)
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(Malformed, await connection.CallAsync(Head([.. Field(":authority", "a"), .. Field(name, value)])));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    [Theory]
    [InlineData("POST", "etcdserverpb.KV/Range", "200 12 malformed method name: \"etcdserverpb.KV/Range\"")]
    [InlineData("POST", "", Malformed)]
    [InlineData("POST", "*", "200 12 malformed method name: \"*\"")]
    [InlineData("POST", "/etcdserverpb.KV/%52ange", "200 12 unknown method %2552ange for service etcdserverpb.KV")]
    [InlineData("POST", "/etcdserverpb.KV/Range%zz", "200 12 unknown method Range%25zz for service etcdserverpb.KV")]
    [InlineData("POST", "/etcdserverpb.KV/Range?a=b", "200 12 unknown method Range?a=b for service etcdserverpb.KV")]
    [InlineData("POST", "/etcdserverpb.KV/x/../Range", "200 12 unknown service etcdserverpb.KV/x/..")]
    [InlineData("POST", "//etcdserverpb.KV/Range", "200 12 unknown service /etcdserverpb.KV")]
    [InlineData("GET", "/etcdserverpb.KV/Range", "405 13 Received a HEADERS frame with :method \"GET\" which should be POST")]
    [InlineData("A B", "/etcdserverpb.KV/Range", "405 13 Received a HEADERS frame with :method \"A B\" which should be POST")]
    public async Task A_request_that_is_not_a_gRPC_call_gets_the_reason(string method, string path, string answer)
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(answer, await connection.CallAsync(Head([], method, path)));
        Assert.Equal(Served, await connection.CallAsync(_good));
    }

    [Fact]
    public async Task Two_host_headers_are_refused()
    {
        using var connection = await ConnectAsync(node.Endpoint);
        Assert.Equal(
            "400 13 num values of :authority: 0, num values of host: 2, both must only have 1 value as per HTTP/2 spec",
            await connection.CallAsync([.. Head([]), .. Field("host", "a"), .. Field("host", "a")]));
    }

    private static byte[] Head(byte[] authority, string method = "POST", string path = "/etcdserverpb.KV/Range") =>
        [.. Field(":method", method), .. Field(":scheme", "http"), .. Field(":path", path), .. authority, .. _regular];
}
