using System.Reflection;
using Xunit;

namespace Kv.Client.Tests;

public sealed class PackagedTypesTests
{
    /// <summary>A packaged <c>Program</c> without a namespace would make <c>new WebApplicationFactory&lt;Program>()</c> ambiguous in users' tests.</summary>
    [Theory]
    [InlineData("Kv.Client")]
    [InlineData("Kv.Client.Akka")]
    [InlineData("Kv.Client.Testing")]
    [InlineData("Kv.Hosting")]
    [InlineData("Kv.Aspire.Hosting")]
    [InlineData("Kv.Gateway")]
    [InlineData("Kv.Actors")]
    [InlineData("Kv.Persistence")]
    public void No_type_of_a_package_lacks_a_namespace(string assembly) =>
        Assert.DoesNotContain(Assembly.Load(assembly).GetTypes(), static type => type.Namespace is null && !type.IsNested && !type.Name.StartsWith('<'));
}
