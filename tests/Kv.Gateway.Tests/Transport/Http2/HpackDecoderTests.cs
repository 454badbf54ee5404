using System.Text;
using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Tests the examples of RFC 7541, appendix C, and malformed input.</summary>
public sealed class HpackDecoderTests
{
    /// <summary>Three requests of one connection: C.3 in plain text, C.4 by Huffman's code.</summary>
    [Theory]
    [InlineData("828684410f7777772e6578616d706c652e636f6d", "828684be58086e6f2d6361636865", "828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565")]
    [InlineData("828684418cf1e3c2e5f23a6ba0ab90f4ff", "828684be5886a8eb10649cbf", "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf")]
    public void Requests_are_read_as_in_the_rfc(params string[] blocks)
    {
        var decoder = new HpackDecoder();
        Assert.Equal(":method=GET :scheme=http :path=/ :authority=www.example.com", Read(decoder, blocks[0]));
        Assert.Equal(":method=GET :scheme=http :path=/ :authority=www.example.com cache-control=no-cache", Read(decoder, blocks[1]));
        Assert.Equal(":method=GET :scheme=https :path=/index.html :authority=www.example.com custom-key=custom-value", Read(decoder, blocks[2]));
    }

    /// <summary>C.5: with room for 256 bytes entries are evicted.</summary>
    [Fact]
    public void A_full_table_evicts_its_oldest_entry()
    {
        var decoder = new HpackDecoder();
        Assert.Equal(
            ":status=302 cache-control=private date=Mon, 21 Oct 2013 20:13:21 GMT location=https://www.example.com",
            Read(
                decoder,
                "3fe1014803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a323120474d54"
                    + "6e1768747470733a2f2f7777772e6578616d706c652e636f6d"));
        Assert.Equal(
            ":status=307 cache-control=private date=Mon, 21 Oct 2013 20:13:21 GMT location=https://www.example.com",
            Read(decoder, "4803333037c1c0bf"));
        Assert.Equal("broken", Read(decoder, "c2"));
    }

    [Theory]
    [InlineData("80")]                                         // index 0
    [InlineData("be")]                                         // an empty table
    [InlineData("7f00")]                                       // a name that no table has
    [InlineData("3fe21f")]                                     // a table of more than 4096 bytes
    [InlineData("ffffffffffffff")]                             // an index without end
    [InlineData("00016182ffff")]                               // padding of more than seven bits
    [InlineData("00016184ffffffff")]                           // the code's own end mark
    [InlineData("0001617f81ffffff7f")]                         // a value of gigabytes
    public void Invalid_HPACK_is_detected(string block) => Assert.Equal("broken", Read(new HpackDecoder(), block));

    [Fact]
    public void A_truncated_field_is_not_consumed()
    {
        byte[] whole = [.. Convert.FromHexString("408825a849e95ba97d7f8925a849e95bb8e8b4bf")];
        for (var length = 0; length < whole.Length; length++)
        {
            ReadOnlySpan<byte> part = whole.AsSpan(0, length);
            Assert.Equal(HpackRead.Incomplete, new HpackDecoder().Read(ref part, out _));
            Assert.Equal(length, part.Length);
        }
    }

    [Fact]
    public void A_table_keeps_as_many_fields_as_fit()
    {
        var decoder = new HpackDecoder();
        for (var i = 0; i < 1000; i++)
        {
            Assert.Equal($"a={i}", Read(decoder, Convert.ToHexString(RawHttp2.Field("a", $"{i}", isIndexed: true))));
        }

        const int Fit = HpackDecoder.TableBytes / (32 + 1 + 3);
        for (var back = 0; back < Fit; back++)
        {
            Assert.Equal($"a={999 - back}", Read(decoder, Convert.ToHexString(RawHttp2.Integer(0x80, 7, 62 + back))));
        }

        Assert.Equal("broken", Read(decoder, Convert.ToHexString(RawHttp2.Integer(0x80, 7, 62 + Fit))));
    }

    private static string Read(HpackDecoder decoder, string hex)
    {
        ReadOnlySpan<byte> block = Convert.FromHexString(hex);
        var fields = new List<string>();
        HpackRead read;
        while ((read = decoder.Read(ref block, out var field)) == HpackRead.Field)
        {
            fields.Add($"{Encoding.ASCII.GetString(field.Name)}={Encoding.ASCII.GetString(field.Value)}");
        }

        return read == HpackRead.Broken ? "broken" : string.Join(' ', fields);
    }
}
