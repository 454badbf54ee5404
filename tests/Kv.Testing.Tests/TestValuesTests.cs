using Xunit;

namespace Kv.Testing.Tests;

public sealed class TestValuesTests
{
    [Fact]
    public void Every_changed_bit_is_found_at_every_length()
    {
        for (var length = 1; length <= 70; length++)
        {
            var value = TestValues.Create("key"u8, length, write: 7);
            Assert.True(TestValues.Matches("key"u8, value));
            for (var bit = 0; bit < 8 * length; bit++)
            {
                var changed = value.ToArray();
                changed[bit / 8] ^= (byte)(1 << (bit % 8));
                Assert.False(TestValues.Matches("key"u8, changed), $"bit {bit} of {length} bytes");
            }
        }
    }

    [Fact]
    public void A_value_of_another_key_or_length_is_found()
    {
        var value = TestValues.Create("prefix/001"u8, 100);
        Assert.False(TestValues.Matches("prefix/002"u8, value));
        Assert.False(TestValues.Matches("Prefix/001"u8, value));
        Assert.False(TestValues.Matches("prefix/001"u8, value.AsSpan(0, 92)));
        Assert.False(TestValues.Matches("prefix/001"u8, []));
        Assert.False(TestValues.Matches("prefix/001"u8, new byte[100]));
    }

    [Theory]
    [InlineData(2, 16_384)]                                    // the same part of another write
    [InlineData(1, 32_768)]                                    // another part of the same write
    public void A_swapped_buffer_is_found_and_located(long write, int from)
    {
        var value = TestValues.Create("key", 65_536, write: 1);
        TestValues.Create("key", 65_536, write).AsSpan(from, 16_384).CopyTo(value.AsSpan(16_384));
        var wrong = Assert.Throws<InvalidDataException>(() => TestValues.Check("key", value));
        Assert.Matches("^The value of key is wrong from byte 1638[45] of 65536", wrong.Message);
    }

    [Theory]
    [InlineData('A')]
    [InlineData('!')]
    [InlineData(' ')]
    public void A_changed_character_of_a_text_is_found(char other)
    {
        var text = TestValues.CreateText("key", 100);
        TestValues.CheckText("key", text);
        Assert.Throws<InvalidDataException>(() => TestValues.CheckText("key", $"{text[..50]}{other}{text[51..]}"));
    }
}
