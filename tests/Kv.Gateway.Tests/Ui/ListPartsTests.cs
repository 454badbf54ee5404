using Kv.Gateway.Ui;
using Xunit;

namespace Kv.Gateway.Tests.Ui;

public sealed class ListPartsTests
{
    [Theory]
    [InlineData("TCP connect h:1: Success", "TCP connect h:1: Success")]
    [InlineData("HTTP GET http://h:80/a@b: 200 OK", "HTTP GET http://h:80/a@b: 200 OK")]
    [InlineData("https://token@h did not answer", "https://***@h did not answer")]
    [InlineData("Get \"http://u:p@ss@h/?a=b\": refused; see http://x?y", "Get \"http://***@h/?***\": refused; see http://x?***")]
    [InlineData("://", "://")]
    public void A_checks_output_has_no_credentials(string output, string shown) => Assert.Equal(shown, CheckOutput.Redact(output));

    [Fact]
    public void Long_output_is_truncated_after_its_credentials_are_hidden() => Assert.Equal(
        $"{new string('x', 985)}http://***@h yy…", CheckOutput.Redact($"{new string('x', 985)}http://user:a-long-password@h {new string('y', 5000)}"));

    [Fact]
    public void A_list_whose_time_is_up_says_that_it_is_incomplete()
    {
        var looked = 0;
        var page = new ListQuery(null, Offset: 1, Limit: 2).Select(Enumerable.Range(0, 100), static n => n % 2 == 0, static n => n, () => ++looked > 10);
        Assert.Equal([2, 4], page.Rows);
        Assert.Equal((5, false), (page.Total, page.IsComplete));
    }
}
